"""Measures how each job queue handles a lost response, a worker crash and a long outage.

Each measurement replays a recipe with exactly one fault, and the output is the table in
docs/reference/job-queues.md. Run `cargo xtask projects` first to install the queues.
"""

import argparse
import json
import math
import os
import re
import subprocess
import sys
import tomllib
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
INSTALLED = ROOT / os.environ.get("CARGO_TARGET_DIR", "target") / "demos"
LEDGER = 'run = "redis-cli -u {ledger} lrange shipped 0 -1"'
TABLE = 'sql = "select id from shipped"'
OUTAGE_MS = 300_000
ATTEMPTS = 6


@dataclass
class Queue:
    # The call that takes a job from the queue.
    fetch: str
    # The call with which a job takes effect. The worker crashes just before it.
    effect: str = "ledger: RPUSH shipped"
    # How to list the jobs that took effect.
    check: str = LEDGER
    # Which fetch to try first. Earlier ones may find the queue empty, or take an internal job.
    first: int = 2


def redis(command: str) -> str:
    return f'run = "redis-cli -u {{db}} {command}"'


QUEUES = {
    "apalis": Queue("EVALSHA #3e77 alloc::string::String:workers"),
    "arq": Queue("EXEC of PSETEX arq:in-progress:*"),
    "bee-queue": Queue(
        "BRPOPLPUSH bq:orders:waiting",
        "db: LREM bq:orders:active",
        redis("smembers bq:orders:succeeded"),
    ),
    "bull": Queue(
        "BRPOPLPUSH bull:orders:wait",
        "db: EVALSHA #7e2c bull:orders:active",
        redis("zrange bull:orders:completed 0 -1"),
    ),
    "bullmq": Queue(
        "EVALSHA #7c23 bull:orders:wait",
        "db: EVALSHA #d98f bull:orders:wait",
        redis("zrange bull:orders:completed 0 -1"),
        first=1,
    ),
    "celery": Queue("BRPOP celery"),
    "django-q2": Queue("UPDATE django_q_ormq"),
    "dramatiq": Queue("EVALSHA #06d9 dramatiq", first=8),
    "graphile-worker": Queue(
        "UPDATE graphile_worker._private_job_queues", "db: INSERT shipped", TABLE
    ),
    "huey": Queue("BRPOP huey.redis.orders"),
    "pg-boss": Queue("UPDATE pgboss.job_common", "db: INSERT shipped", TABLE, first=1),
    "pgqueuer": Queue("UPDATE pgqueuer"),
    "procrastinate": Queue("COMMIT of SELECT procrastinate_fetch_job_v2", first=4),
    "rq": Queue("BLMOVE rq:queue:default"),
    "saq": Queue("BLMOVE saq:default:queued"),
    "taskiq": Queue("XREADGROUP taskiq"),
}


class Experiment:
    """A queue's example, with its checks replaced by one that requires every job to run."""

    def __init__(self, name: str, program: str) -> None:
        self.queue, self.program = QUEUES[name], program
        self.directory = INSTALLED / "projects" / name
        if not self.directory.exists():
            sys.exit(f"{name} is not installed; run `cargo xtask projects --only={name}` first")
        self.project = tomllib.loads((self.directory / "project.toml").read_text())
        system = (self.directory / "system.toml").read_text().split("[checks")[0]
        check = f'[checks.shipped]\nat-least-once = "order"\n{self.queue.check}\n'
        (self.directory / "compare.toml").write_text(system + check)

    def lost_response(self) -> str:
        for nth in range(self.queue.first, self.queue.first + ATTEMPTS):
            when = {"answer": {"call": f"worker → db: {self.queue.fetch}", "nth": nth}}
            report = self.replay("lost-response", kind="lost-answer", when=when, whom="link")
            before = report.split("✗ the response is lost")[0]
            results = re.findall(r"worker (?:→ db .*⇒|← db) +(.*)", before)
            if results and not re.match(r"nil|\[[][ ]*$|\[0 0 |0 rows|no rows|NULL", results[-1]):
                return self.outcome(report)
        sys.exit(f"no lost response contained a job; see {self.directory}/lost-response")

    def crash(self) -> str:
        when = {"request": {"call": f"worker → {self.queue.effect}", "nth": 1}}
        report = self.replay("crash", kind="crash", when=when, whom="caller", lasts_ms=500)
        return self.outcome(report)

    def outage(self) -> str:
        when, whom = {"at_ms": 3000}, {"machine": "db"}
        report = self.replay(
            "outage", kind="crash", when=when, whom=whom, lasts_ms=OUTAGE_MS, episode=1
        )
        if "LIVE-NO-PROGRESS" in report:
            return "Jobs can no longer be added"
        worker = "Exits" if "worker exits unexpectedly" in report else "Reconnects"
        return worker + (", with jobs missing" if "ONCE-LOST" in report else "")

    def replay(self, name: str, **fault: object) -> str:
        """Runs the example with one fault, and returns the list of calls and the verdict."""
        # The client keeps going after the fault until its orders are accepted again.
        orders = {"machine": None, "always_succeeded": True, "is_steady": True}
        recipe = {
            "format": "splitbrain-system-recipe",
            "version": 10,
            "file": "compare.toml",
            "seed": 2,
            "stalls": False,
            "calls": {},
            "faults": [{"lasts_ms": 0} | fault],
            "expected": {"the order operation": orders},
        }
        run = self.directory / name
        run.mkdir(exist_ok=True)
        (run / "system-recipe.json").write_text(json.dumps(recipe))
        verdict = {"program": "compare.toml", "verdict": "unknown"}
        (run / "verdict.json").write_text(json.dumps(verdict))
        bins = [self.directory / "venv/bin", INSTALLED / "cargo/debug/examples"]
        bins += INSTALLED.glob("projects/conda/nodejs-*/env/bin")
        env = os.environ | {"PATH": ":".join([*map(str, bins), os.environ["PATH"]])}
        with (run / "report.txt").open("w") as log:
            command = [self.program, "replay", name, "--events", "100000"]
            status = subprocess.call(command, cwd=self.directory, env=env, stdout=log, stderr=log)
        report = (run / "report.txt").read_text()
        has_finding = "ONCE-LOST" in report or (name == "outage" and "LIVE-NO-PROGRESS" in report)
        if "ms ✗" not in report or status != int(has_finding):
            sys.exit(f"the fault did not fire, or something else failed; see {run}/report.txt")
        return report

    def outcome(self, report: str) -> str:
        """Describes whether the affected job ran, and how long all jobs took after the fault."""
        calls = report.split("\n\n")[0]
        is_missing = "ONCE-LOST" in report
        interrupted = re.search(r"is killed, just before (.*)", calls)
        if is_missing and not (interrupted and f"{interrupted[1]} ⇒" in calls):
            return "Does not run"
        effect = ".*".join(self.queue.effect.replace(": ", " ").split())
        fault = re.findall(r"(\d+)ms ✗", calls)[0]
        last = re.findall(rf"(\d+)ms +worker → {effect}", calls, re.IGNORECASE)[-1]
        seconds = math.ceil((int(last) - int(fault)) / 1000)
        return f"Runs within {seconds} s" + (", but another job is lost" if is_missing else "")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", default="splitbrain", help="the splitbrain binary's full path")
    parser.add_argument("--only", nargs="+", choices=QUEUES, default=QUEUES, metavar="QUEUE")
    options = parser.parse_args()
    print("| Queue | Lost response | Worker crash | Outage |\n|---|---|---|---|")
    for name in options.only:
        experiment = Experiment(name, options.program)
        cells = [experiment.lost_response(), experiment.crash(), experiment.outage()]
        title = "{name} {version}".format_map(experiment.project)
        print(f"| {title} | {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main()
