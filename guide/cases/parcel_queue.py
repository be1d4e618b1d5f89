"""A worker that books a parcel for each queued order, and the carrier that it calls."""

from service import Answer, Request, env, http, note, redis, sleep

UNDELIVERABLE_ORDER = "8"


def post_parcels(request: Request) -> Answer:
    if env("status") == "down":
        return 503, "down for maintenance, try again later"
    if request.path.removesuffix("?retry") == f"/parcels/{UNDELIVERABLE_ORDER}":
        return 422, "town no longer served"
    return 201, "booked"


def work() -> None:
    failures = 0
    while order := redis("LINDEX", "orders", 0, at="queue"):
        path = f"/parcels/{order}?retry" if failures else f"/parcels/{order}"
        status, _ = http("carrier", Request("POST", path))
        if status == 422 and env("mode") == "dead_letter":
            redis("LMOVE", "orders", "rejected", "LEFT", "RIGHT", at="queue")
            note(f"moves order {order} to the rejected queue, and alerts support")
        elif status == 201 or env("mode") == "drop":
            redis("LPOP", "orders", at="queue")
            note(f"removes order {order} from the queue")
        else:
            minutes = 2**failures if env("mode") == "backoff" else 1
            failures += 1
            note(f"will try order {order} again in {minutes} min")
            sleep(60 * minutes)
            continue
        failures = 0
