"""Web servers that stamp each write, and a store that keeps the highest stamp."""

from service import Answer, Request, env, http, now

stored = {"plan": "Basic", "stamp": "0"}
latest = {"reading": 0.0}


def next_stamp() -> str:
    if env("mode") == "counter":
        record = http("store", Request("GET", "/record"))[1]
        return str(int(record["stamp"]) + 1)
    reading = now() + float(env("clock"))
    if env("mode") == "monotonic":
        reading = latest["reading"] = max(reading, latest["reading"] + 1)
    return f"12:00:{reading:09.6f}" if env("mode") == "precise" else f"12:00:{reading:02.0f}"


def put_plan(request: Request) -> Answer:
    http("store", Request("PUT", "/record", {"plan": request.body, "stamp": next_stamp()}))
    return 204, None


def get_plan(request: Request) -> Answer:
    return 200, http("store", Request("GET", "/record"))[1]["plan"]


def put_record(request: Request) -> Answer:
    # Among stamps of one format, a longer one is higher.
    stamps = [(len(record["stamp"]), record["stamp"]) for record in (request.body, stored)]
    if stamps[0] > stamps[1]:
        stored.update(request.body)
    return 204, None


def get_record(request: Request) -> Answer:
    return 200, dict(stored)
