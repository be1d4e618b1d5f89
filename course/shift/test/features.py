"""Checks that a fix has left the rest of the shop working, by comparing its answers with the facts.

The checks run at the start of the first drill, before its trigger. They send no payment through the
shop, because a drill may count those. Delivery estimates, charges and invoices need no check here,
since every customer compares their own.
"""

import time
from collections.abc import Callable
from functools import partial

from audit import TAX_PERCENT
from customers import PATIENCE_SECONDS, Buyer, partner, prices
from oncall import Json, describe, now, request, rng
from plan import Plan
from postgres import Connection

START_SECONDS = 1.2
# A fix may compute a rating in the background.
RATING_SECONDS = 6
GIFT_MESSAGE = "Many happy returns!"
FORM = {"product": "lamp", "card": "visa-4242", "country": "FR", "shipping": "standard"}


def add_feature_checks(plan: Plan, has_vat: bool) -> None:
    for route in ("products", "offers"):
        plan.at(START_SECONDS, partial(check_page, plan, route))
    plan.at(START_SECONDS, partial(check_rejections, plan))
    plan.at(START_SECONDS, partial(check_support, plan))
    if has_vat:
        plan.at(START_SECONDS, partial(check_vat, plan))

    add_gift(plan)

    if (5, plan.migrate) not in plan.events:
        plan.at(START_SECONDS, plan.migrate)
    plan.at(plan.seconds - 0.1, plan.check_migration)


def expect(plan: Plan, line: str, body: Json | None = None, status: int = 200) -> Json:
    actual, response = request(line, body)
    if actual != status:
        plan.fail("feature", f"{line} {describe(actual)} instead of {status}")
    return response


def compare(plan: Plan, subject: str, actual: Json, facts: Json) -> None:
    for field, fact in facts.items():
        if actual.get(field) != fact:
            plan.fail("feature", f"{subject} had {field} {actual.get(field)!r} instead of {fact!r}")


def wait_for(read: Callable[[], Json], is_ready: Callable[[Json], object], seconds: float) -> Json:
    deadline = now() + seconds
    while not is_ready(value := read()) and now() < deadline:
        time.sleep(0.25)
    return value


def check_page(plan: Plan, route: str) -> None:
    """Each route gets a new product, with its own price and rating."""
    product = f"sample-{route}"
    line = f"GET /{route}/{product}"
    # Quarters are exact in a float, and no constant is in both ranges.
    rating = rng.randrange(4, 10) / 4 + (2.5 if route == "offers" else 0)
    Connection("review-import").execute(
        f"insert into review_counts values ('{product}', 1000, {rating})"
    )

    for price in rng.sample(range(1000, 9000), 2):
        expect(plan, f"PUT /admin/products/{product}", {"price": price})
        page = wait_for(partial(expect, plan, line), lambda got: got.get("rating"), RATING_SECONDS)
        compare(plan, line, page, {"id": product, "price": price, "rating": rating})


def check_rejections(plan: Plan) -> None:
    expect(plan, "GET /products/unknown", status=404)
    expect(plan, "GET /orders/unknown", status=404)
    expect(plan, "PUT /admin/products/free", {"price": 0}, 400)
    expect(plan, "PUT /admin/products/sold-out", {"price": 15000, "edition_size": 0})

    for field, value, status in [
        ("product", "sold-out", 409),
        ("product", "unknown", 404),
        ("shipping", "pigeon", 400),
    ]:
        actual, _ = request("POST /orders", {**FORM, "id": f"order-{status}", field: value})
        if actual != status:
            checkout = f"a checkout with {field} {value!r}"
            plan.fail("feature", f"{checkout} {describe(actual)} instead of {status}")


def check_support(plan: Plan) -> None:
    """Support looks up two orders, and can only confirm the one that wasn't cancelled."""
    session = Connection("support")
    euros, percent = rng.randrange(10, 90), TAX_PERCENT[FORM["country"]]
    amount, tax = euros * (100 + percent), euros * percent

    for order, status, expected in [("order-1", "cancelled", 409), ("order-2", "pending", 200)]:
        row = {**FORM, "id": order, "status": status, "amount": amount, "note": f"For {order}"}
        values = ", ".join(f"'{value}'" for value in row.values())
        session.execute(f"insert into orders ({', '.join(row)}) values ({values})")
        compare(plan, f"GET /orders/{order}", expect(plan, f"GET /orders/{order}"), row)
        expect(plan, f"POST /admin/orders/{order}/confirm", status=expected)

    invoices = session.select("select * from invoices where order_id = 'order-2'")
    invoice = invoices[0] if invoices else {}
    compare(plan, "the invoice of the confirmed order-2", invoice, {"total": amount, "tax": tax})
    check_parcel(plan, {**FORM, "id": "order-2", "note": "For order-2"})


def check_vat(plan: Plan) -> None:
    """Asks about numbers until the registry has given each answer twice."""
    answers: list[bool] = []
    while min(answers.count(True), answers.count(False)) < 2:
        path = f"/vat/DE{rng.randrange(100_000, 999_999)}"
        entry = partner(f"GET /internal{path}")
        answers.append(entry["valid"])
        compare(plan, f"GET {path}", expect(plan, f"GET {path}"), entry)


def add_gift(plan: Plan) -> None:
    """The day's first card is declined, and the second buys a limited edition as a gift."""
    declined, giver = plan.arrivals(Buyer, 2, 4)
    prices["rarity"] = rng.randrange(10000, 20000)
    edition = {"price": prices["rarity"], "edition_size": 1}
    plan.at(START_SECONDS, lambda: expect(plan, "PUT /admin/products/rarity", edition))
    giver.form.update(product="rarity", shipping="express", note=GIFT_MESSAGE)

    def check() -> None:
        check_parcel(plan, giver.form)
        for buyer, statuses in [(declined, ["cancelled"]), (giver, ["paid", "shipped"])]:
            if buyer.told not in statuses:
                plan.fail("feature", f"the checkout of {buyer.order} ended as {buyer.told!r}")

    plan.at(giver.arrival + 0.9, check)


def check_parcel(plan: Plan, form: dict[str, str]) -> None:
    line = f"GET /orders/{form['id']}"
    records = wait_for(lambda: partner(line), lambda found: found["parcels"], PATIENCE_SECONDS)
    if not records["parcels"]:
        return plan.fail("feature", f"{form['id']} didn't ship")

    facts = {field: form[field] for field in ("product", "country", "shipping", "note")}
    compare(plan, f"the parcel of {form['id']}", records["parcels"][0], facts)

    order = wait_for(partial(expect, plan, line), lambda found: found.get("status") == "shipped", 2)
    compare(plan, line, order, {**facts, "status": "shipped"})
