"""Sends the traffic of a shift or a drill, and then reports the harm and the damaged orders."""

import os
import time
from itertools import chain, zip_longest

from audit import audit
from customers import Buyer, Customer, harmed, partner, prices
from drills import DRILLS
from features import add_feature_checks
from levers import add_prices
from oncall import finish, join_all, log, now, request, sleep_until, spawn
from plan import Plan
from postgres import Connection
from triggers import TRIGGERS, Cause

# After the handover, the shift ends once nobody has been harmed for this long. That is more than
# any cause takes to come back after a restart.
QUIET_SECONDS = 24
# How long background work may take to settle the last orders.
SETTLE_SECONDS = 8
DRILL_SETTLE_SECONDS = 32


def send_traffic(plan: Plan) -> None:
    events = plan.events + [(it.arrival, it.visit) for it in plan.customers]
    for start, work in sorted(events, key=lambda it: it[0]):
        sleep_until(min(start, plan.seconds))
        if start >= plan.seconds:
            break
        spawn(work)
    sleep_until(plan.seconds)
    plan.is_closed = True
    partner("PUT /internal/conditions", {"is_closed": True})
    log("closed")


def end_when_quiet(plan: Plan) -> None:
    quiet_since, count = now(), 0
    while not plan.is_closed:
        if len(harmed) > count or not partner("GET /internal/conditions")["is_handed_over"]:
            quiet_since, count = now(), len(harmed)
        elif now() > quiet_since + QUIET_SECONDS:
            # Damage that no customer has noticed would keep growing for the rest of the shift.
            if not audit(plan.arrivals(Buyer, quiet_since, now() - SETTLE_SECONDS), False):
                plan.seconds = min(plan.seconds, int(now()) + 1)
            return
        time.sleep(2)


def find_damage(plan: Plan) -> dict[Buyer, str]:
    buyers = [it for it in plan.arrivals(Buyer, 0, plan.seconds) if plan.is_audited(it)]
    deadline = plan.seconds + (DRILL_SETTLE_SECONDS if plan.drill else SETTLE_SECONDS)
    while (damage := audit(buyers, plan.must_ship)) and now() < deadline:
        time.sleep(4)
    return damage


def make_plan() -> Plan:
    plan = Plan(int(os.environ["DRILL"]), os.environ["VARIED"] == "true")
    causes = [Cause(int(number)) for number in os.environ["TRIGGERS"].split()]
    if drill := DRILLS.get((causes[0], plan.drill)):
        plan.customers, plan.events = [], []
        drill(plan)
        return plan
    for cause in causes:
        TRIGGERS[cause](plan)
    if plan.is_varied and not plan.drill:
        add_prices(plan, causes)
    # Only the Rust shop checks VAT numbers.
    is_rust = os.environ["SHOP"] == "Rust"
    if plan.drill == 1 and (plan.is_varied or is_rust):
        add_feature_checks(plan, has_vat=is_rust)
    if is_rust and Cause.BLOCKED_RUNTIME not in causes and not plan.drill:
        for second in range(3, plan.seconds, 2):
            plan.add_business_visitor(second + 0.3)
    return plan


def main() -> None:
    for product in Connection("catalog-import").select("select id, price from products"):
        prices[product["id"]] = product["price"]
        # Warm the cache and the connection pools, as earlier traffic would have.
        spawn(request, f"GET /products/{product['id']}")
    plan = make_plan()
    if not plan.drill:
        spawn(end_when_quiet, plan)
    send_traffic(plan)
    join_all()

    damage = find_damage(plan)
    if plan.drill:
        complaints = [f"{it.kind}: {it.complaint}" for it in harmed if not it.is_excused]
        waited = now() - plan.seconds
        orders = [f"order: {it} ({waited:.0f} s after the drill)" for it in damage.values()]
        # Only the first few are shown, and damage is often a result of the other two kinds.
        kinds = (dict.fromkeys(it) for it in (plan.problems, complaints, orders))
        for problem in chain.from_iterable(zip_longest(*kinds)):
            if problem:
                log(f"problem: {problem}")
    for buyer, description in damage.items():
        buyer.harm("order", description)
        log(f"damage: {description}")
    log(f"measured harmed {len(harmed)}")
    log(f"measured customers {len(plan.arrivals(Customer, 0, plan.seconds))}")
    log(f"measured damaged {len(damage)}")
    finish()


main()
