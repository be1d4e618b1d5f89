"""Measures service times, and compares a real site's saturation and p99 with the simulated ones."""

import argparse
import asyncio
import gc
import json
import os
import random
import statistics
import subprocess
import sys

from redis import Redis

import load
import servers
import service_times
from database import ACTIVE_USERS, Database
from servers import Server

DESIGN = {"cores": 1, "caches": 1, "invalidation": "write"}
SIMULATED_TIMES = ["page_us", "query_us", "profile_us", "feed_us", "write_us", "cache_us"]
# The loads at which the p99 is compared, as percentages of each site's own saturation point.
LOADS = [70, 90]
LATENCY_RUNS = 3


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("simulator", help="the `respond` example of splitbrain-scaling")
    parser.add_argument("--quick", action="store_true", help="try each rate for a second or two")
    options = parser.parse_args()
    if sys.platform != "linux" or len(os.sched_getaffinity(0)) < 2:
        sys.exit("error: this benchmark needs Linux and two cores")
    site_core, *_, other_core = sorted(os.sched_getaffinity(0))
    random.seed(0)
    # A pause in the load generator would count as the site's latency.
    gc.disable()

    with servers.redis(other_core) as redis, servers.postgres(site_core) as postgres:
        print("loading a million posts")
        populate(postgres, redis)
        print("measuring service times")
        # Queries come from the site's core, as the app's will.
        os.sched_setaffinity(0, {site_core})
        times = service_times.measure_redis(redis) | service_times.measure_postgres(postgres)
        os.sched_setaffinity(0, {other_core})
        with servers.app(site_core, postgres, redis) as app:
            times |= service_times.measure_app(app)
            for name, value in times.items():
                print(f"  {name:<16}{value:>12,.1f}")
            real = real_saturation(app, postgres, seconds=1 if options.quick else 6)
            seconds = 2 if options.quick else 10
            real_p99s = [real_p99(app, postgres, real * share // 100, seconds) for share in LOADS]

    simulated = simulate(options.simulator, times, op="capacity")["pagesPerSecond"]
    print(f"\nsaturation point in pages per second: real {real}, simulated {simulated}", end=" ")
    print(f"({simulated / real - 1:+.0%})")
    for share, real_ms in zip(LOADS, real_p99s):
        pages = simulated * share // 100
        simulated_ms = simulate(options.simulator, times, op="latency", pages=pages)["p99"] / 1000
        print(f"p99 at {share}% of that: real {real_ms:.0f} ms, simulated {simulated_ms:.0f} ms")


def populate(postgres: Server, redis: Server) -> None:
    database = Database(postgres.url)
    database.query((servers.HERE / "schema.sql").read_text())
    database.query("VACUUM (FREEZE, ANALYZE)")
    database.query("CHECKPOINT")
    profiles = {f"profile:{user}": json.dumps(database.profile(user)) for user in ACTIVE_USERS}
    Redis.from_url(redis.url).mset(profiles)


def real_saturation(app: Server, postgres: Server, seconds: float) -> int:
    print(f"\n{'pages/s':>9}{'p99 (ms)':>10}{'failures':>10}{'CPU demand':>12}{'other work':>12}")
    return load.saturation(lambda rate: run_step(app, postgres, rate, seconds).passed())


def real_p99(app: Server, postgres: Server, rate: int, seconds: float) -> float:
    steps = [run_step(app, postgres, rate, seconds) for _ in range(LATENCY_RUNS)]
    return statistics.median(step.p99_ms for step in steps)


def run_step(app: Server, postgres: Server, rate: int, seconds: float) -> load.Step:
    gc.collect()
    step = asyncio.run(load.run_step(app, postgres, rate, seconds))
    verdict = "passed" if step.passed() else "failed"
    cpu = f"{step.demand:>12.0%}{step.other_work:>12.0%}"
    print(f"{rate:>9}{step.p99_ms:>10.0f}{step.failures:>10}{cpu}  {verdict}")
    return step


def simulate(simulator: str, times: dict[str, float], **order: object) -> dict[str, int]:
    rounded = {name: round(times[name]) for name in SIMULATED_TIMES}
    text = json.dumps({**order, "design": DESIGN, "times": rounded})
    response: dict[str, int] = json.loads(subprocess.check_output([simulator, text]))
    return response


if __name__ == "__main__":
    main()
