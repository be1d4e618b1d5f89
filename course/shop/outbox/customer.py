"""Orders two things at once, and tries some of them again."""

import itertools
import time

from client import IS_SCRIPTED, Request, expect_no_errors, redis, rest, rng, together


def orders(*numbers: int) -> list[Request]:
    return [Request(f"PUT /orders/order-{it}", f"order-{it}") for it in numbers]


def shop() -> None:
    for number in itertools.count(1, 2):
        together("order", requests := orders(number, number + 1))
        # A customer who gets an error may also just leave.
        if again := [it for it in requests if it.status != 200 and rng.randrange(3) == 0]:
            together("order", again)
        rest(requests)
        rest(requests)


def script() -> None:
    """Interrupts each step from order to parcel once. See also scripted.psql."""
    together("order", first := orders(1))
    expect_no_errors(first)
    time.sleep(0.5)
    # Redis is out of memory, so it rejects the event.
    redis("config set maxmemory 1")
    together("order", orders(2))
    time.sleep(1)
    redis("config set maxmemory 0")
    time.sleep(0.5)
    # order-3 commits while the relay is waiting to publish order-4.
    redis("client pause 800")
    together("order", orders(3, 4), between=lambda: time.sleep(0.06))
    time.sleep(0.6)
    # order-5 commits long after the relay has finished with order-6.
    together("order", orders(5, 6), between=lambda: time.sleep(0.06))
    for number in (7, 8, 9):
        together("order", orders(number))


script() if IS_SCRIPTED else shop()
