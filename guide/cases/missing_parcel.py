"""A shop that numbers its shipping requests, and a depot that ignores repeated numbers."""

from service import Answer, Request, env, http, note, now, sleep, sql

counter = 0
parcels: dict[int, str] = {}


def start() -> None:
    global counter
    if env("mode") == "save":
        counter = sql("SELECT counter FROM saved").rows[0][0]
        while True:
            sleep(60)
            sql("UPDATE saved SET counter = %s", counter)


def next_id() -> int:
    global counter
    if env("mode") == "sequence":
        return int(sql("SELECT nextval('ids')").rows[0][0])
    if env("mode") == "clock":
        return 1_800_000_000 + int(now())
    counter += 1
    return counter


def post_orders(request: Request) -> Answer:
    http("depot", Request("POST", "/parcels", {"id": next_id(), "item": request.body["item"]}))
    return 200, "on its way"


def post_parcels(request: Request) -> Answer:
    if request.body["id"] not in parcels:
        parcels[request.body["id"]] = request.body["item"]
        note(f"ships the {request.body['item']}")
    return 200, "ok"


def get_parcels(request: Request) -> Answer:
    is_shipped = request.path.split("=")[1] in parcels.values()
    return (200, "shipped") if is_shipped else (404, "no such parcel")
