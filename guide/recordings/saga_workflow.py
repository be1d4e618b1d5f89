"""A checkout on a tiny durable execution engine."""

from collections.abc import Callable

from service import Request, env, http, note, now, sql


class HistoryMismatch(Exception):
    """The workflow asked for a different step than the one in its history."""


def step(position: int, name: str, action: Callable[[], str]) -> str:
    find = "SELECT name, result, status FROM history WHERE run = %s AND step = %s"
    for saved_name, result, _ in sql(find, 7, position).rows:
        if saved_name != name:
            raise HistoryMismatch(f"step {position} was {saved_name}, but the code wants {name}")
        return str(result)
    outcome = action()
    # No step is declined in these figures. guide/listings/tests covers that case.
    sql("INSERT INTO history VALUES (%s, %s, %s, %s, %s)", 7, position, name, outcome, "done")
    return outcome


def new_key() -> str:
    return f"pay-{100 + now():.0f}"


def post(partner: str, path: str, key: str) -> str:
    return str(http(partner, Request("POST", path, key))[1])


def checkout() -> None:
    key = new_key() if env("key") == "clock" else "order-7"
    steps = [("charge", "bank"), ("book", "venue")]
    if env("version") == "v2":
        steps.reverse()
    try:
        for position, (name, partner) in enumerate(steps, 1):
            step(position, name, lambda: post(partner, f"/{name}", key))
        note("order confirmed")
    except HistoryMismatch as error:
        note(str(error))
