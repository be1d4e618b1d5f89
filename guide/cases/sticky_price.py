"""A price that is cached for an hour, and the admin tool that changes it."""

from uuid import uuid4

from service import env, note, redis, sleep, sql

FILL = ("if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end "
        "return redis.call('SET', KEYS[1], ARGV[2], 'EX', 3600)")


def price() -> str:
    cached: str | None = redis("GET", "price")
    if cached and not cached.startswith("lease-"):
        return cached
    lease = f"lease-{uuid4()}"
    has_lease = env("mode") == "lease" and redis("SET", "price", lease, "NX", "EX", 60)
    loaded = sql("SELECT price FROM concert").rows[0][0]
    if has_lease:
        redis("EVAL", FILL, 1, "price", lease, loaded)
    elif env("mode") != "lease":
        redis("SET", "price", loaded, "EX", 3600, *(["NX"] if env("mode") == "if_empty" else []))
    return str(loaded)


def show(customer: str) -> None:
    note(f"shows {customer} {price()} €")


def raise_price() -> None:
    sql("UPDATE concert SET price = 35")
    redis("DEL", "price")
    if env("mode") == "delete_twice":
        sleep(1)
        redis("DEL", "price")
