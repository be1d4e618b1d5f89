"""Browsers that save an address, and then load it again and again."""

import itertools
import os
import time

from client import IS_SCRIPTED, Request, expect_no_errors, fail, leave, rest, rng, sql, together

# For each user whose last write is certain: the address, and the token to send back.
saved: dict[str, tuple[str, object]] = {}


def save(names: list[str], address: str) -> list[Request]:
    requests = [Request(f"PUT /addresses/{it}", it, {"address": address}) for it in names]
    together("save", requests)
    for request in requests:
        saved.pop(request.name, None)
        if request.status == 200:
            saved[request.name] = (address, request.response.get("after", ""))
    return requests


def load(names: list[str]) -> list[Request]:
    afters = [str(saved[name][1]).replace(" ", "%20") for name in names]
    requests = [Request(f"GET /addresses/{it}?after={at}", it) for it, at in zip(names, afters)]
    together("load", requests)
    for request in requests:
        address, seen = saved[request.name][0], request.response.get("address", request.status)
        if 0 < request.status < 500 and seen != address:
            fail("own-writes", f"{request.name} has saved {address}, and then got {seen}")
    return requests


def browse() -> None:
    for number in itertools.count(1):
        # Every third write is by a user who has written before.
        user = rng.choice(list(saved)) if saved and number % 3 == 0 else f"user-{number}"
        written = save(["user-999", user] if number == 4 else [user], f"New-Street-{number}")
        if user in saved:
            load([user])
        # The other users' writes are old enough for a healthy replica to have them.
        if earlier := list(saved)[:-1]:
            load([*earlier[-2:], rng.choice(earlier)])
        rest(written)


def move(user: str, address: str) -> None:
    """Saves an address, and reads it from both instances."""
    expect_no_errors(save([user], address))
    if user in saved:
        expect_no_errors(load([user, user]))


def script() -> None:
    """Stops the replica just before a user's tenth write, because "10" sorts before "9"."""
    move("user-1", "New-Street-1")
    move("user-2", "New-Street-2")
    for number in range(1, 10):
        expect_no_errors(save(["user-3"], f"Side-Street-{number}"))
    time.sleep(0.3)
    sql(os.environ["REPLICA_ADMIN_URL"], "select pg_wal_replay_pause()")
    move("user-3", "Side-Street-10")
    move("user-5", "New-Street-5")
    leave(6)
    expect_no_errors(load(list(saved)[-1:]))


script() if IS_SCRIPTED else browse()
