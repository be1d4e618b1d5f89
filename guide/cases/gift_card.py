"""A server that owns a gift card's balance, and another that caches it and forwards purchases."""

from service import Answer, Failure, Request, env, http, note

balance = 50


def get_balance(request: Request) -> Answer:
    global balance
    if env("owner"):
        balance = int(http(env("owner"), request)[1].removeprefix("$"))
    return 200, f"${balance}"


def post_purchases(request: Request) -> Answer:
    if not env("owner"):
        return spend(int(request.body.removeprefix("$")))
    try:
        return http(env("owner"), request, timeout=float(env("timeout")))
    except Failure:
        if env("mode") != "cache":
            return 503, "can't confirm this purchase yet"
        note(f"has a cached balance of ${balance}")
        return spend(int(request.body.removeprefix("$")))


def spend(amount: int) -> Answer:
    global balance
    if amount > balance:
        return 402, "not enough money"
    balance -= amount
    return 200, "approved"
