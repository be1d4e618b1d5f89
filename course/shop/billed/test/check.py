"""A check for the search: a partner must have one record per confirmed order, and no others.

The arguments are what the records are called and the partner's URL. The confirmed orders are on
standard input.
"""

import sys
from collections import Counter

from oncall import describe, request

confirmed = set(sys.stdin.read().split())
status, records = request("GET /records")
assert status == 200, f"the partner {describe(status)}"
counts = Counter(it["order"] for it in records.values() if not it.get("refunded"))
for order in sorted({*confirmed, *counts}):
    if counts[order] != int(order in confirmed):
        state = "confirmed" if order in confirmed else "not confirmed"
        print(f"{order} is {state}, but its number of {sys.argv[1]} is {counts[order]}")
        sys.exit(1)
