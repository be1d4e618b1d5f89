"""The customers and jobs that put a price on each lever that isn't the remedy for today's cause."""

import time

from customers import DeliveryVisitor, PageVisitor, prices
from oncall import log, rng
from plan import SHIFT_SECONDS, Plan
from postgres import Connection
from triggers import Cause

PRODUCT_KINDS = ["mug", "towel", "candle", "basket", "frame"]
# How many products the catalog team imports in each transaction, at one per second.
BATCH = 3


def add_prices(plan: Plan, causes: list[Cause]) -> None:
    add_launch(plan, causes)
    if Cause.RETRY_STORM in causes:
        return
    postcodes = [visitor.postcode for visitor in plan.arrivals(DeliveryVisitor)]
    # A second attempt hides both problems, unless the timeout leaves no time for it.
    if Cause.BILLED in causes or rng.random() < 0.5:
        plan.set_partner(0, flaky_postcodes=postcodes)
    else:
        plan.set_partner(0, stalling_postcodes=postcodes[::2])


def add_launch(plan: Plan, causes: list[Cause]) -> None:
    """New products go on sale, and a newsletter sends a visitor to each of them."""
    kind = rng.choice(PRODUCT_KINDS)
    products = []
    for second in range(2, SHIFT_SECONDS):
        products.append(product := f"{kind}-{second}")
        prices[product] = 1900
        visitor = PageVisitor(second + 0.9, product)
        visitor.needs_rating = Cause.STAMPEDE not in causes
        visitor.route = "products" if Cause.OVERSOLD in causes else "offers"
        plan.customers.append(visitor)
    # A failover would end the import, whatever the learner does.
    head_start = len(products) if Cause.VANISHED in causes else 2 * BATCH
    plan.at(1, lambda: import_products(plan, products, head_start))


def import_products(plan: Plan, products: list[str], head_start: int) -> None:
    def insert(batch: list[str]) -> str:
        rows = ", ".join(f"('{product}', {prices[product]})" for product in batch)
        return f"insert into products (id, price) values {rows} on conflict do nothing"

    try:
        session = Connection("catalog-import")
        session.execute(insert(products[:head_start]))
        for start in range(head_start, len(products), BATCH):
            if plan.is_closed:
                break
            session.execute(f"begin; {insert(products[start : start + BATCH])}")
            time.sleep(BATCH)
            session.execute("commit")
    except OSError:
        log('support: "The catalog import lost its connection. It will run again tomorrow."')
