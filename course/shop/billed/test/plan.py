"""The orders of each scenario, and how the partners treat them."""

from oncall import SCENARIO, WITHOUT

SOLD_OUT = "teapot"
DECLINED = "expired"
GRACE_SECONDS = 20


class Order:
    """`trouble` maps an endpoint to a kind of failure and its length in seconds.

    slow: the first request takes effect at once, but its response is delayed.
    late: the first request is delayed before it takes effect.
    down, busy: requests get 503 or 429 and have no effect.
    broken: requests take effect, but get 500.
    slow-then-busy: the first request is slow, and later ones get 429.

    `extra` is the additional time that the order gets for failures in the shop itself.
    """

    def __init__(
        self,
        at: float,
        item: str = "lamp",
        card: str = "visa",
        clicks: tuple[float, ...] = (),
        extra: float = 0,
        **trouble: tuple[str, float],
    ) -> None:
        self.at, self.item, self.card, self.clicks, self.trouble = at, item, card, clicks, trouble
        delay = sum(seconds + GRACE_SECONDS for _, seconds in trouble.values())
        self.deadline = at + max(delay, GRACE_SECONDS) + extra
        self.must_succeed = not trouble and not extra and item != SOLD_OUT and card != DECLINED


def incident() -> dict[int, Order]:
    orders = {it: Order(it - 1, extra=2 if 3 <= it <= 6 else 0) for it in range(1, 19)}
    orders[2] = Order(1, card=DECLINED)
    if "sale" not in WITHOUT:
        orders |= {it: Order(it - 1, SOLD_OUT) for it in (8, 12, 15)}
    if "double-clicks" not in WITHOUT:
        orders |= {it: Order(it - 1, clicks=(0,)) for it in (7, 14)}
    if "bank" not in WITHOUT:
        clicks = () if "double-clicks" in WITHOUT else (0,)
        orders[10] = Order(9, clicks=clicks, charges=("slow", 3))
        orders[11] = Order(10, charges=("slow", 5))
    return orders


DRILLS = {
    "partners": {
        11: Order(0, SOLD_OUT, refunds=("down", 45)),
        12: Order(0.5, charges=("broken", 45)),
        13: Order(1, shipments=("broken", 45)),
        14: Order(1.5, charges=("late", 25)),
        15: Order(2, shipments=("late", 25)),
        16: Order(2.5, shipments=("slow", 6), clicks=(0, 1, 3)),
        17: Order(3, SOLD_OUT, charges=("slow", 3), refunds=("busy", 8)),
        18: Order(3.5, card=DECLINED, charges=("down", 8)),
        19: Order(4, SOLD_OUT, shipments=("down", 8), clicks=(12, 22)),
        20: Order(4.5, charges=("slow-then-busy", 14)),
        21: Order(5, shipments=("slow-then-busy", 14)),
        22: Order(5.5, charges=("late", 1), clicks=(0, 0.5)),
        23: Order(6, clicks=(0, 5, 10)),
        90: Order(6.5, extra=2),
    },
    "crashes": {
        11: Order(0, extra=22),
        12: Order(23, SOLD_OUT, extra=2),
    },
    "freeze": {
        11: Order(0, extra=25),
    },
    "long-outage": {
        11: Order(0, charges=("broken", 320)),
        12: Order(1, shipments=("broken", 310)),
        13: Order(2, SOLD_OUT, refunds=("down", 300)),
    },
    "database-outage": {
        11: Order(0, charges=("broken", 25)),
        12: Order(1, SOLD_OUT, refunds=("down", 25)),
        13: Order(2, shipments=("broken", 8), extra=14),
        14: Order(8, shipments=("slow", 1.5), extra=14),
        15: Order(26, charges=("slow", 3)),
    },
    "lost-instance": {
        11: Order(0, extra=2),
    },
    "backlog": {
        **{it: Order((it - 11) / 10, charges=("broken", 32)) for it in range(11, 22)},
        22: Order(2, charges=("slow", 3)),
        23: Order(2.5, SOLD_OUT, refunds=("down", 12), extra=2),
        24: Order(3, shipments=("broken", 12), extra=2),
    },
}

ORDERS = {f"order-{number}": it for number, it in (DRILLS.get(SCENARIO) or incident()).items()}
