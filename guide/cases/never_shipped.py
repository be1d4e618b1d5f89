"""A shop that saves an order and publishes its event, and the warehouse that reads the events."""

from service import Answer, Failure, Request, env, note, redis, sleep, sql


def publish(item: str) -> None:
    redis("RPUSH", "to-ship", item, at="queue")


def publish_with_retries(item: str) -> None:
    while True:
        try:
            return publish(item)
        except Failure:
            sleep(1)


def relay() -> None:
    if env("mode") == "outbox":
        for item, in sql("SELECT item FROM outbox").rows:
            publish(item)
            sql("DELETE FROM outbox WHERE item = %s", item)


def post_orders(request: Request) -> Answer:
    mode, item = env("mode"), request.body
    is_transaction = mode in ("outbox", "publish_first")
    if is_transaction:
        sql("BEGIN")
    sql("INSERT INTO orders VALUES (%s)", item)
    if mode == "outbox":
        sql("INSERT INTO outbox VALUES (%s)", item)
    elif mode == "retry":
        publish_with_retries(item)
    else:
        publish(item)
    if is_transaction:
        sql("COMMIT")
    relay()
    return 201, "ordered"


def get_orders(request: Request) -> Answer:
    orders = sql("SELECT item FROM orders WHERE buyer = 'Alice'").rows
    return 200, f"{orders[0][0]}, ordered" if orders else "no orders"


def ship() -> None:
    note(f"ships {redis('LPOP', 'to-ship', at='queue') or 'nothing'}")
