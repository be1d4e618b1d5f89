"""A web server that spreads its products over several caches."""

import hashlib
import zlib
from bisect import bisect
from functools import cache

from service import Answer, Request, env, note, redis, sql

KEYS = [f"item:{number}" for number in range(1000)]
POINTS_PER_SERVER = 100
servers = ["cache1", "cache2", "cache3"]


def sha256(text: str) -> int:
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:4], "big")


@cache
def ring(names: tuple[str, ...]) -> list[tuple[int, str]]:
    points = range(POINTS_PER_SERVER)
    return sorted((sha256(f"{name}/{point}"), name) for name in names for point in points)


def owner(key: str, names: list[str]) -> str:
    if env("mode") == "ring":
        points = ring(tuple(names))
        return points[bisect(points, (sha256(key), "")) % len(points)][1]
    hashed = sha256(key) if env("mode") == "sha256" else zlib.crc32(key.encode())
    return names[hashed % len(names)]


def keys_of(server: str, names: list[str]) -> list[str]:
    return [key for key in KEYS if owner(key, names) == server]


def fill(server: str, names: list[str]) -> None:
    redis("MSET", *(word for key in keys_of(server, names) for word in (key, "Lamp")), at=server)


def warm_up() -> None:
    for server in servers:
        fill(server, servers)


def add(server: str) -> None:
    if env("mode") == "prefill":
        fill(server, [*servers, server])
        note(f"fills {server} with the items that it will own")
    servers.append(server)
    note(f"is told that {server} has joined")


def get_items(request: Request) -> Answer:
    number = int(request.path.split("/")[-1])
    key = f"item:{number}"
    server = owner(key, servers)
    function = "sha256" if env("mode") == "sha256" else "hash"
    rule = "on the hash ring" if env("mode") == "ring" else f"by {function}(key) % {len(servers)}"
    note(f"picks {server} {rule}")
    name = redis("GET", key, at=server)
    if not name:
        name = sql("SELECT name FROM items WHERE id = %s", number).rows[0][0]
        redis("SET", key, name, at=server)
    return 200, name


def measure() -> None:
    misses = sum(redis("MGET", *keys_of(it, servers), at=it).count(None) for it in servers)
    note(f"measures {misses / len(KEYS):.0%} cache misses across all items")
