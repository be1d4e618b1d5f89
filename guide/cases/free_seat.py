"""A saga that charges a card and books a seat, with its bank and a slow venue."""

from service import Answer, Failure, Request, env, http, note, sleep

# What the venue knows about each order: "booked" or "void".
bookings: dict[str, str] = {}


def post_orders(request: Request) -> Answer:
    http("bank", Request("POST", "/charges", "order-7"))
    if book("order-7"):
        return 200, "booked"
    if env("mode") == "void":
        http("venue", Request("DELETE", "/bookings", "order-7"))
    http("bank", Request("POST", "/refunds", "order-7"))
    return 503, "order canceled"


def book(order: str) -> bool:
    try:
        call = Request("POST", "/bookings", order)
        return http("venue", call, timeout=float(env("timeout")))[0] == 200
    except Failure:
        return env("mode") == "ask" and http("venue", Request("GET", "/tickets", order))[0] == 200


def post_charges(request: Request) -> Answer:
    return 200, "charged $80"


def post_refunds(request: Request) -> Answer:
    return 200, "refunded $80"


def post_bookings(request: Request) -> Answer:
    sleep(float(env("delay")))
    if bookings.setdefault(request.body, "booked") == "void":
        return 409, "order is void"
    note("books seat 12")
    return 200, "booked"


def delete_bookings(request: Request) -> Answer:
    bookings[request.body] = "void"
    return 200, "order is void"


def get_tickets(request: Request) -> Answer:
    return (200, "seat 12") if bookings.get(request.body) == "booked" else (404, "no ticket")
