"""The checks of the fault search that need more than SQL. The argument names one of them."""

import sys
from collections import Counter
from collections.abc import Iterator

from customers import partner
from oncall import describe, request
from postgres import Connection


def statuses() -> dict[str, str]:
    rows = Connection("audit").select("select id, status from orders")
    return {it["id"]: it["status"] for it in rows}


def billed_fairly() -> Iterator[str]:
    orders, charges = statuses(), partner("GET /internal/records")["charges"]
    paid = Counter(it["order_id"] for it in charges if not it["refunded"])
    for order in sorted({*orders, *paid}):
        status = orders.get(order, "missing")
        if status in ("missing", "pending") or paid[order] != (0 if status == "cancelled" else 1):
            yield f"{order} is {status}, and its number of charges is {paid[order]}"


def shipped_once() -> Iterator[str]:
    parcels = Counter(it["order_id"] for it in partner("GET /internal/records")["parcels"])
    for order, status in statuses().items():
        if status not in ("pending", "cancelled") and parcels[order] != 1:
            yield f"{order} is {status}, but has {parcels[order]} parcels"


def page_is_complete() -> Iterator[str]:
    status, page = request("GET /products/lamp", url="app:8080")
    if not page.get("rating"):
        yield f"the page for lamp has no rating; the request {describe(status)}"
    [row] = Connection("audit").select("select price from products where id = 'lamp'")
    if page.get("price") != row["price"]:
        yield f"lamp costs {row['price']}, but its page shows {page.get('price')}"


CHECKS = {
    "billed-fairly": billed_fairly,
    "shipped-once": shipped_once,
    "page-is-complete": page_is_complete,
}

if problem := next(CHECKS[sys.argv[1]](), None):
    print(problem)
    sys.exit(1)
