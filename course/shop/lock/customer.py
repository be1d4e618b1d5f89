"""Requests an invoice from both instances at once, and retries if a request fails."""

import itertools
import time
from collections.abc import Callable

from client import IS_SCRIPTED, Request, expect_no_errors, fail, redis, rest, together

names = (f"invoice-{number}" for number in itertools.count(1))
owners: dict[object, str] = {}
numbers: dict[str, object] = {}


def ask(asked: list[str], between: Callable[[], None] = lambda: None) -> list[Request]:
    requests = [Request(f"PUT /invoices/{name}", name) for name in asked]
    together("invoice", requests, between=between)
    for request in (it for it in requests if it.status == 200):
        name, number = request.name, request.response.get("number")
        if (owner := owners.setdefault(number, name)) != name:
            fail("true-answers", f"{owner} and {name} both got the number {number}")
        if numbers.setdefault(name, number) != number:
            fail("true-answers", f"{name} got the number {numbers[name]}, and then {number}")
    return requests


def shop() -> None:
    requests: list[Request] = []
    while True:
        again = [it.name for it in requests if it.status != 200][:1]
        requests = ask([*again, next(names), *([] if again else [next(names)])])
        rest(requests)


def lose_lock() -> None:
    time.sleep(0.1)
    redis("flushall")


def script() -> None:
    """Takes the lock away from holders that scripted.psql stalls just before they write."""
    for _ in range(3):
        expect_no_errors(ask([next(names), next(names)]))
    expect_no_errors(ask(["invoice-1"]))
    for pair in [(7, 8), (9, 10), (11, 11)]:
        for request in ask([f"invoice-{it}" for it in pair], between=lose_lock):
            if request.status != 200:
                expect_no_errors(ask([request.name]))


script() if IS_SCRIPTED else shop()
