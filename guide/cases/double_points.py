"""A queue that redelivers an event until it is acknowledged, and a worker that awards points."""

from service import Answer, Request, env, http, redis, sql

events: list[dict[str, int]] = []


def post_events(request: Request) -> Answer:
    events.append(request.body)
    return 200, None


def get_next(request: Request) -> Answer:
    return (200, events[0]) if events else (204, "queue is empty")


def post_ack(request: Request) -> Answer:
    events.pop(0)
    return 200, None


def work() -> None:
    status, event = http("queue", Request("GET", "/next"))
    if status != 200:
        return
    acknowledgment = Request("POST", f"/ack/{event['id']}")
    if env("mode") == "ack_first":
        http("queue", acknowledgment)
        award(event)
        return
    if env("mode") == "transaction":
        sql("BEGIN")
        if sql("INSERT INTO seen VALUES (%s) ON CONFLICT DO NOTHING", event["id"]).count:
            award(event)
        sql("COMMIT")
    elif env("mode") != "redis" or redis("SETNX", f"seen:{event['id']}", 1):
        award(event)
    http("queue", acknowledgment)


def award(event: dict[str, int]) -> None:
    sql("UPDATE cards SET points = points + %s", event["points"])
