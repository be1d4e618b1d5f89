"""A region that sells a seat from its own copy, and sends its sales to the other region."""

from service import Answer, Request, env, http, now, sleep

# The time and buyer of each sale that this region knows of. The first in the list has the seat.
sales: list[tuple[float, str]] = []
unsent: list[tuple[float, str]] = []


def call_peer(request: Request) -> Answer:
    response = http(env("peer"), request)
    sleep(0.09)  # The response has to cross the Atlantic.
    return response


def get_seat(request: Request) -> Answer:
    return 200, f"{sales[0][1]}'s" if sales else "free"


def post_seat(request: Request) -> Answer:
    mode = env("mode")
    if mode == "home" and env("role") != "home":
        return call_peer(request)
    is_taken_there = mode == "ask" and call_peer(Request("GET", "/seat"))[1] != "free"
    if sales or is_taken_there:
        return 409, "taken"
    sales.append((now(), request.body))
    unsent.append(sales[-1])
    return 201, "yours"


def post_sales(request: Request) -> Answer:
    sales.append(request.body)
    if env("mode") == "earliest":
        sales.sort()
    return 204, None


def send_sales() -> None:
    while unsent:
        call_peer(Request("POST", "/sales", unsent.pop(0)))
