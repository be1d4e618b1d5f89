"""The company that takes the shop's payments and ships its parcels.

Its records are the truth for the audit. The shift's scripts read them, and make the partner slow or
unreliable, through the routes under /internal.
"""

import os
import socket
import threading
import time
import zlib
from collections import Counter, deque
from contextlib import suppress

from oncall import Json, now, receive, send

CHARGE_FIELDS = ["order_id", "product", "amount", "card", "country", "shipping"]
PARCEL_FIELDS = ["order_id", "product", "country", "shipping", "note"]
CHARGE_SECONDS = float(os.environ.get("CHARGE_SECONDS", 0.3))
# If any are listed, only these hosts may use the routes under /internal.
TRUSTED = {socket.gethostbyname(name) for name in os.environ.get("TRUSTED_HOSTS", "").split()}
# Only a Rust shift has an account number, which replaces this placeholder.
ACCOUNT = "@ACCOUNT@"
WINDOW_SECONDS = 5
# An account is suspended while it sends this many times its limit.
SUSPENSION_FACTOR = 4
# A fix that waits longer than this between retries would miss its deadline.
MAX_RETRY_SECONDS = 30

Reply = tuple[int, Json | str]

conditions: Json = {
    "courier_limit": 1000,
    "is_courier_down": False,
    "is_courier_busy": False,
    # Postcodes whose first estimate fails.
    "flaky_postcodes": [],
    # Postcodes whose first estimate hangs, and whose second one is slow.
    "stalling_postcodes": [],
    "registry_seconds": 0,
    # How many seconds each card issuer takes, if it is slower than usual.
    "slow_issuers": {},
    # Issuers whose charges take effect, but return an error.
    "failing_issuers": [],
    "is_warehouse_down": False,
    "warehouse_seconds": 0,
    "unprintable_orders": [],
    "edition_sizes": {},
    "is_handed_over": False,
    "is_closed": False,
}
charges: list[Json] = []
parcels: list[Json] = []
by_key: dict[tuple[str, str], Json] = {}
estimate_attempts: Counter[str] = Counter()
courier_requests: deque[float] = deque()
# The paths on which a drill is waiting for the next request.
awaited: dict[str, threading.Event] = {}
lock = threading.Lock()


def error(status: int, message: str) -> Reply:
    return status, {"error": message}


def courier_load() -> int:
    while courier_requests and courier_requests[0] < now() - WINDOW_SECONDS:
        courier_requests.popleft()
    return len(courier_requests)


def is_suspended() -> bool:
    return bool(courier_load() > SUSPENSION_FACTOR * conditions["courier_limit"])


def call_courier() -> Reply | None:
    """Returns the error, if any. Rejected requests count towards the limit too."""
    courier_requests.append(now())
    if courier_load() > conditions["courier_limit"] or conditions["is_courier_busy"]:
        return error(429, "too many requests")
    return error(503, "service unavailable") if conditions["is_courier_down"] else None


def stock() -> dict[str, int]:
    shipped = Counter(it["product"] for it in parcels)
    return {name: size - shipped[name] for name, size in conditions["edition_sizes"].items()}


def is_foreign(body: Json, service: str) -> bool:
    return ACCOUNT.isdigit() and body.get("account") != f"{service}-{ACCOUNT}"


def issuer(body: Json) -> str:
    return str(body.get("card")).partition("-")[0]


def save(records: list[Json], kind: str, key: str, fields: Json) -> None:
    records.append({"id": f"{kind}-{len(records) + 1}", **fields})
    if key:
        by_key[kind, key] = records[-1]


def charge(body: Json, key: str) -> Reply:
    if not body.get("order_id") or not body.get("card") or not isinstance(body.get("amount"), int):
        return error(400, "a charge needs an order_id, a card and an amount")
    if is_foreign(body, "pay"):
        return error(403, "unknown account")
    if is_suspended():
        return error(429, "account suspended")
    if str(body["card"]).endswith("-0000"):
        return error(402, "card declined")
    if is_new := ("charge", key) not in by_key:
        fields = {it: body.get(it, "") for it in CHARGE_FIELDS}
        save(charges, "charge", key, {**fields, "refunded": False})
    if issuer(body) in conditions["failing_issuers"]:
        return error(502, "bad gateway") if is_new else error(429, "too many requests")
    return 200, by_key.get(("charge", key), charges[-1])


def refund(charge_id: str) -> Reply:
    for it in charges:
        if it["id"] == charge_id:
            it["refunded"] = True
            return 200, {"refunded": charge_id}
    return error(404, "no such charge")


def ship(body: Json, key: str) -> Reply:
    fields = {it: str(body.get(it, "")) for it in PARCEL_FIELDS}
    if not fields["order_id"] or not fields["product"]:
        return error(400, "a parcel needs an order_id and a product")
    if is_foreign(body, "ship"):
        return error(403, "unknown account")
    if ("parcel", key) in by_key:
        return 200, by_key["parcel", key]
    if fields["shipping"] == "express" and (rejection := call_courier()):
        return rejection
    # The label printer fails on half of a surrogate pair, which UTF-8 can't encode.
    is_unprintable = any("\ud800" <= it <= "\udfff" for it in fields["note"])
    is_unprintable |= fields["order_id"] in conditions["unprintable_orders"]
    if is_unprintable or conditions["is_warehouse_down"]:
        return error(500, "internal error")
    if len(fields["note"]) > 40:
        return error(400, "the note is too long")
    if stock().get(fields["product"]) == 0:
        return error(409, "out of stock")
    save(parcels, "parcel", key, fields)
    return 200, {"id": parcels[-1]["id"]}


def estimate(postcode: str) -> Reply:
    if postcode in conditions["flaky_postcodes"]:
        conditions["flaky_postcodes"].remove(postcode)
        return error(503, "service unavailable")
    return call_courier() or (200, {"days": 1 + sum(postcode.encode()) % 4})


def export(records: list[Json], columns: list[str]) -> Reply:
    def quote(text: str) -> str:
        return '"' + text.replace('"', '""') + '"' if set(text) & set(',"\r\n') else text

    rows = [columns, *([quote(str(it[name])) for name in columns] for it in records)]
    return 200, "".join(",".join(row) + "\n" for row in rows)


def route(method: str, path: str, body: Json, key: str) -> Reply:
    match [method, *path.strip("/").split("/")]:
        case ["POST", "charges"]:
            return charge(body, key)
        case ["POST", "charges", charge_id, "refund"]:
            return refund(charge_id)
        case ["POST", "parcels"]:
            return ship(body, key)
        case ["GET", "estimates", postcode]:
            return estimate(postcode)
        case ["GET", "vat", number] | ["GET", "internal", "vat", number]:
            return 200, {"valid": zlib.crc32(number.encode()) % 3 != 0}
        case ["GET", "orders", order]:
            return 200, {
                "charges": [it for it in charges if it["order_id"] == order],
                "parcels": [it for it in parcels if it["order_id"] == order],
            }
        case ["GET", "charges.csv"]:
            return export(charges, ["id", *CHARGE_FIELDS, "refunded"])
        case ["GET", "parcels.csv"]:
            return export(parcels, ["id", *PARCEL_FIELDS])
        case ["GET", "stock"]:
            return 200, stock()
        case ["GET", "usage"]:
            limit = conditions["courier_limit"]
            return 200, {"requests": courier_load(), "limit": limit, "suspended": is_suspended()}
        case ["POST", "handover"]:
            conditions["is_handed_over"] = True
            return 200, {}
        case ["GET", "internal", "next", _]:
            return 200, {}
        case ["GET", "internal", "records"]:
            return 200, {"charges": charges, "parcels": parcels, "stock": stock()}
        case ["GET" | "PUT", "internal", "conditions"]:
            conditions.update(body)
            return 200, conditions
    return error(404, "no such route")


def delay(path: str, body: Json, key: str) -> None:
    if path.startswith("/internal/next/"):
        event = awaited.setdefault(path.removeprefix("/internal/next"), threading.Event())
        event.wait(MAX_RETRY_SECONDS)
    if arrival := awaited.pop(path, None):
        arrival.set()
        # Keep the caller waiting until the drill has crashed it.
        time.sleep(0.5)
    if path == "/charges" and ("charge", key) not in by_key:
        time.sleep(conditions["slow_issuers"].get(issuer(body), CHARGE_SECONDS))
    if path == "/parcels" and conditions["warehouse_seconds"]:
        time.sleep(conditions["warehouse_seconds"])
    if path.startswith("/vat/") and conditions["registry_seconds"]:
        time.sleep(conditions["registry_seconds"])
    if path.removeprefix("/estimates/") in conditions["stalling_postcodes"]:
        estimate_attempts[path] += 1
        time.sleep(5 if estimate_attempts[path] == 1 else 0.7)
    is_express = path == "/parcels" and body.get("shipping") == "express"
    if (is_express or path.startswith("/estimates/")) and conditions.get("courier_seconds"):
        time.sleep(conditions["courier_seconds"])


def serve(connection: socket.socket) -> None:
    with connection, suppress(OSError, ValueError):
        (method, path, _), headers, body = receive(connection)
        if "internal" in path and TRUSTED and connection.getpeername()[0] not in TRUSTED:
            path = "/"
        key = headers.get("idempotency-key", "")
        # The work goes on even if the caller hangs up in the meantime.
        delay(path, body, key)
        with lock:
            status, reply = route(method, path, body, key)
        head = f"HTTP/1.1 {status} {'OK' if status == 200 else 'Error'}"
        if isinstance(reply, str):
            text = reply.encode(errors="replace")
            head += f"\r\nConnection: close\r\nContent-Length: {len(text)}\r\n\r\n"
            connection.sendall(head.encode() + text)
        else:
            send(connection, head, reply)


with socket.create_server(("127.0.0.1", int(os.environ["PORT"]))) as listener:
    while True:
        threading.Thread(target=serve, args=[listener.accept()[0]], daemon=True).start()
