"""A shop that uses its primary database, or the replica after a failover."""

from service import Answer, Request, env, sleep, sql


def post_orders(request: Request) -> Answer:
    sql("INSERT INTO orders VALUES (%s)", request.body, at=env("database"))
    if env("mode") == "sleep":
        sleep(1)
    return 201, "confirmed"


def get_orders(request: Request) -> Answer:
    orders = sql("SELECT item FROM orders", at=env("database")).rows
    return 200, ", ".join(item for item, in orders) or "no orders"
