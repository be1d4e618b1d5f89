"""A shop with a small connection pool, whose concert page calls the reviews service."""

import math
from collections.abc import Iterator
from contextlib import contextmanager

from service import Answer, Failure, Request, env, http, note, sql, until

# The recorder gives each request a connection of its own, so the pool only counts them.
in_use = 0


@contextmanager
def connection(purpose: str) -> Iterator[None]:
    global in_use
    size = int(env("pool"))
    if in_use == size:
        note(f"waits for a connection to {purpose}")
        if not until(lambda: in_use < size, 2 if env("mode") == "pool_timeout" else math.inf):
            raise Failure("timeout", "no free connection")
    in_use += 1
    note(f"uses connection {in_use} of {size} to {purpose}")
    try:
        yield
    finally:
        in_use -= 1


def rating(timeout: float) -> str:
    try:
        return str(http("reviews", Request("GET", "/stars"), timeout)[1])
    except Failure:
        return "no rating"


def get_concert(request: Request) -> Answer:
    with connection("load the concert"):
        name = sql("SELECT name FROM concerts").rows[0][0]
        if env("mode") != "release_first":
            return 200, f"{name}, {rating(math.inf)}"
    note("returns the connection")
    return 200, f"{name}, {rating(1)}"


def get_tickets(request: Request) -> Answer:
    with connection("load tickets"):
        return 200, f"{sql('SELECT count(*) FROM tickets').rows[0][0]} tickets"
