"""A router that spreads a second's worth of orders over shards, and the shards themselves."""

import hashlib
from collections import Counter

from service import Answer, Request, env, http, note

ORDERS_PER_SECOND_MAX = 100
POINTS_PER_SHARD = 100
COUNTRIES = ["US"] * 190 + ["UK"] * 30 + ["India"] * 20
ORDERS = [
    {"customer": f"customer-{number}", "country": country}
    for number, country in enumerate(COUNTRIES)
]


def hashed(text: str) -> int:
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:4], "big")


def owner(key: str) -> str:
    shards = [f"shard{number + 1}" for number in range(int(env("shards")))]
    if env("placement") != "ring":
        return shards[hashed(key) % len(shards)]
    points = range(POINTS_PER_SHARD)
    ring = sorted((hashed(f"{shard}/{point}"), shard) for shard in shards for point in points)
    return next((shard for position, shard in ring if position >= hashed(key)), ring[0][1])


def post_orders(request: Request) -> Answer:
    countries = Counter(order["country"] for order in ORDERS)
    totals = ", ".join(f"{count} {country}" for country, count in countries.items())
    note(f"counts {len(ORDERS)} buyers: {totals}")
    place = "on a hash ring" if env("placement") == "ring" else f"over {env('shards')} shards"
    note(f"spreads them {place} by {env('key')}")
    batches = Counter(owner(order[env("key")]) for order in ORDERS)
    failed = 0
    for shard, count in sorted(batches.items()):
        status, _ = http(shard, Request("POST", "/save", f"{count} orders"))
        failed += count - ORDERS_PER_SECOND_MAX if status == 503 else 0
    return (503, f"{failed} orders failed") if failed else (201, "all saved")


def post_save(request: Request) -> Answer:
    excess = int(request.body.split()[0]) - ORDERS_PER_SECOND_MAX
    return (503, f"{excess} rejected") if excess > 0 else (201, "saved")
