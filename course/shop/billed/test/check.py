"""The checks for the search.

The arguments are the check (statuses, charges or parcels), the app's URL and, for the last two,
the partner's URL. Standard input has an `id|status` line for each order in the database.
"""

import sys
from collections import Counter
from collections.abc import Iterator

from oncall import describe, request

FINAL = ("confirmed", "cancelled")


def statuses() -> Iterator[tuple[str, str]]:
    for line in sys.stdin.read().splitlines():
        order, _, status = line.partition("|")
        # A service may store its own states, such as "shipped", and translate them for customers.
        if status not in FINAL:
            code, response = request(f"GET /orders/{order}", url=sys.argv[2])
            status = str(response.get("status", f"unknown (the request {describe(code)})"))
        yield order, status


def unfinished_orders() -> Iterator[str]:
    for order, status in statuses():
        if status not in FINAL:
            yield f"the status of {order} is still {status}"


def wrong_records() -> Iterator[str]:
    """A partner must have one record per confirmed order, and no others."""
    confirmed = {order for order, status in statuses() if status == "confirmed"}
    code, records = request("GET /records", url=sys.argv[-1])
    assert code == 200, f"the partner {describe(code)}"
    counts = Counter(it["order"] for it in records.values() if not it.get("refunded"))
    for order in sorted({*confirmed, *counts}):
        if counts[order] != int(order in confirmed):
            state = "confirmed" if order in confirmed else "not confirmed"
            yield f"{order} is {state}, but its number of {sys.argv[1]} is {counts[order]}"


if problem := next(unfinished_orders() if sys.argv[1] == "statuses" else wrong_records(), None):
    print(problem)
    sys.exit(1)
