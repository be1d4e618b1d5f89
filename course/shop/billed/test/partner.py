"""The bank and the warehouse. Each runs this program and keeps its records in memory."""

import os
import socket
import threading
import time
from collections import Counter

from oncall import Json, now, receive, send, spawn
from plan import DECLINED, ORDERS, SOLD_OUT

Response = tuple[int, Json]

FIELDS = {
    "charges": ["order", "card", "amount"],
    "refunds": ["charge"],
    "shipments": ["order", "item"],
}

lock = threading.Lock()
records: dict[str, Json] = {}
responses: dict[tuple[str, str], Response] = {}
first_seen: dict[tuple[str, str], float] = {}
calls: Counter[str] = Counter()


def apply(endpoint: str, body: Json) -> Response:
    if endpoint == "refunds":
        records[body["charge"]]["refunded"] = True
        return 200, {}
    if endpoint == "charges" and body["card"] == DECLINED:
        return 402, {"error": "card declined"}
    if endpoint == "shipments" and body["item"] == SOLD_OUT:
        return 409, {"error": "sold out"}
    name = f"{endpoint[:2]}_{len(records) + 1}"
    records[name] = {"id": name, "order": body["order"]}
    if endpoint == "charges":
        records[name]["refunded"] = False
    return 200, {"id": name}


def apply_once(endpoint: str, body: Json, key: str) -> Response:
    with lock:
        if not key or (endpoint, key) not in responses:
            responses[endpoint, key] = apply(endpoint, body)
        return responses[endpoint, key]


def records_of(order: str) -> list[Json]:
    with lock:
        return [it for it in records.values() if it["order"] == order]


def respond(method: str, path: str, body: Json, key: str) -> Response:
    endpoint, _, order = path[1:].partition("?order=")
    if endpoint == "audit":
        return 200, {"records": records_of(order), "calls": calls[order]}
    if endpoint == "records":
        with lock:
            return 200, dict(records)
    if endpoint not in FIELDS:
        return 404, {"error": "no such endpoint"}
    is_post = method == "POST"
    if is_post:
        if missing := [it for it in FIELDS[endpoint] if it not in body]:
            return 400, {"error": f"missing {missing[0]}"}
        subject = records.get(str(body["charge"])) if endpoint == "refunds" else body
        if not subject:
            return 404, {"error": "no such charge"}
        order = str(subject["order"])
    calls[order] += 1
    trouble, seconds = (ORDERS[order].trouble if order in ORDERS else {}).get(endpoint, ("", 0))
    is_first = is_post and (endpoint, order) not in first_seen
    if is_first:
        first_seen[endpoint, order] = now()
    if now() >= first_seen.get((endpoint, order), -seconds) + seconds:
        trouble = ""
    if trouble == "down":
        return 503, {"error": "service unavailable"}
    if trouble == "busy" or (trouble == "slow-then-busy" and not is_first):
        return 429, {"error": "too many requests"}
    if trouble == "late" and is_first:
        time.sleep(seconds)
    response = apply_once(endpoint, body, key) if is_post else (200, {endpoint: records_of(order)})
    if trouble.startswith("slow") and is_first:
        time.sleep(seconds)
    return (500, {"error": "internal error"}) if trouble == "broken" else response


def handle(connection: socket.socket) -> None:
    with connection:
        try:
            (method, path, _), headers, body = receive(connection)
            status, body = respond(method, path, body, headers.get("idempotency-key", ""))
            send(connection, f"HTTP/1.1 {status} ", body)
        except OSError:
            pass  # The caller has given up.


with socket.create_server(("127.0.0.1", int(os.environ["PORT"]))) as server:
    while True:
        spawn(handle, server.accept()[0])
