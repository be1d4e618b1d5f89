"""A Redis driver that resends an unanswered command after it reconnects."""

from service import Failure, env, note, redis


def add_order() -> None:
    redis("SELECT", 1)
    try:
        redis("SADD", "orders", "order-7")
    except Failure:
        note("reconnects")
        if env("version") == "fixed":
            redis("SELECT", 1)
        redis("SADD", "orders", "order-7")
    note("order acknowledged")
