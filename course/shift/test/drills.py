"""The drills that go beyond repeating a trigger. Each one starts from an empty plan.

A drill only tests what the requirement in its cause.toml asks for, and its times go together with
those of the faults in that file. A failure must also hit a fix's own retries, whatever their
period, so it either waits for the next one or lasts longer than the requirement's deadline.
"""

from collections.abc import Iterable
from contextlib import suppress
from functools import partial

from customers import Buyer, Customer, DeliveryVisitor, PageVisitor, partner
from failures import (
    DISCONNECT,
    FAIL,
    crash_during_next,
    delay_migration,
    evict_keys,
    fill_redis,
    on_write,
    run_sql,
)
from oncall import describe, now, request, sleep_until
from plan import ISSUERS, Plan
from postgres import Connection

SHOP_SESSIONS = "pg_stat_activity where application_name ~ '^(app|worker)'"
RATING_SCANS = "pg_locks where locktype = 'advisory' and objid = 7001"
CHANGED_RATING = 2.5
CHANGE_RATINGS = f"""do $$ begin execute regexp_replace(
    pg_get_functiondef('average_rating'::regproc), 'return [^;]*', 'return {CHANGED_RATING}'
); end $$"""


def add_buyers(plan: Plan, arrivals: Iterable[float], **fields: str) -> list[Buyer]:
    buyers = [plan.add_buyer(arrival, plan.products[0]) for arrival in arrivals]
    for buyer in buyers:
        buyer.form.update(fields)
    return buyers


def limit_rows(plan: Plan, seconds: float, source: str, limit: int, problem: str) -> None:
    def check() -> None:
        if len(Connection("monitoring").select(f"select from {source}")) > limit:
            plan.fail("sessions", f"at {seconds:.0f} s, {problem}")

    plan.at(seconds, check)


def late_export(plan: Plan) -> None:
    plan.seconds, plan.report_seconds = 89, 75
    # This delay lets the export start after any check for other sessions, but before the lock.
    delay_migration(plan, 4, 6)
    plan.at(5, plan.migrate)
    plan.at(5.25, partial(plan.run_report, "tax-export"))
    for buyer in add_buyers(plan, [5.1, 5.6, 6.1, *range(14, 82, 2)]):
        buyer.max_wait_seconds = 2
    limit_rows(plan, 79, SHOP_SESSIONS, 20, "the shop had more than 20 database sessions")
    plan.at(88.9, plan.check_migration)


def interrupted_checkouts(plan: Plan) -> None:
    plan.seconds, plan.must_ship = 136, True
    first = add_buyers(plan, [2, 5, 8, 88], card="visa-4242")[0]
    fail_first = f"if new.order_id = '{first.order}' then {FAIL}; end if"
    on_write(plan, 2.2, 50, "insert on invoices", fail_first)
    fill_redis(plan, 5.2, 7)
    on_write(plan, 8.2, 10, "update on orders", FAIL)
    plan.set_partner(11, slow_issuers={"amex": 12}, failing_issuers=ISSUERS[1:])
    add_buyers(plan, [12], card="amex-0000")
    add_buyers(plan, [13, 14], card="mastercard-4242")
    # A response triggers only one fault, and there are two instances to crash.
    for _ in range(2):
        crash_during_next(plan, 19, "/charges")
    fill_redis(plan, 88.2, 120)
    run_sql(plan, 100, "update orders set created_at = created_at - interval '2 days'")
    plan.set_partner(134, slow_issuers={}, failing_issuers=[])
    plan.excuse(Customer, 0, plan.seconds)


def restarted_primary(plan: Plan) -> None:
    def look_for_orders() -> None:
        saved = {row["id"] for row in Connection("audit").select("select id from orders")}
        for order in accepted + [it.order for it in plan.arrivals(Buyer) if it.told]:
            if order not in saved:
                plan.fail("order", f"{order} got a 200, but isn't in the database")

    def keep_repeating(buyer: Buyer) -> None:
        while now() < 14:
            if request("POST /orders", buyer.form)[0] == 200:
                return accepted.append(buyer.order)
            sleep_until(now() + 0.1)

    accepted: list[str] = []
    plan.seconds, plan.is_audited = 142, Buyer.is_confirmed
    # After the restart, these orders are visible although the standby never received them.
    buyers = add_buyers(plan, [5, 6, 10.7])
    for buyer in buyers:
        buyer.retry_seconds = 8
    # The last is repeated as soon as the primary is back, before background work can lock it.
    plan.at(11.3, partial(keep_repeating, buyers[-1]))
    # Each stalled commit occupies a server process, so steady traffic would use them all up.
    add_buyers(plan, [2, *range(20, 130, 10), 130, 131, 132])
    plan.excuse(Customer, 0, plan.seconds)
    plan.at(141.9, look_for_orders)


def stale_worker(plan: Plan) -> None:
    def reconnect_app() -> None:
        with suppress(OSError):
            old_primary = Connection("provider")
            sleep_until(7.8)
            old_primary.execute(
                "select pg_terminate_backend(pid) from pg_stat_activity "
                "where application_name like 'app%'"
            )

    def check_parcels() -> None:
        sleep_until(38)
        shipped = {it["order_id"] for it in partner("GET /internal/records")["parcels"]}
        for buyer in plan.arrivals(Buyer, 0, 10):
            if buyer.is_confirmed() and buyer.order not in shipped:
                plan.fail("shipping", f"{buyer.order} hadn't shipped 30 s after the failover")

    plan.seconds, plan.is_audited = 30, Buyer.is_confirmed
    add_buyers(plan, [5.9, 8, 8.5, 9, 28, 29])
    plan.at(4, reconnect_app)
    plan.at(29, check_parcels)
    plan.excuse(Customer, 0, 28)


def long_courier_outage(plan: Plan) -> None:
    def check_payments() -> None:
        charged = {it["order_id"] for it in partner("GET /internal/records")["charges"]}
        for buyer in plan.arrivals(Buyer, 4, 74):
            if buyer.has_valid_card() and buyer.order not in charged:
                plan.fail("checkout", f"the payment for {buyer.order} wasn't taken in the outage")

    plan.seconds, plan.must_ship = 108, True
    plan.set_partner(1, edition_sizes={plan.featured: 0})
    [out_of_stock] = add_buyers(plan, [2], product=plan.featured, shipping="express")
    plan.is_audited = lambda buyer: buyer is not out_of_stock
    add_buyers(plan, [5, 11, 17, 96], shipping="express")
    add_buyers(plan, [9, 15, 19, *range(52, 72, 3)])
    plan.customers += [DeliveryVisitor(it + 0.7, str(10000 + it)) for it in range(2, 108)]
    plan.set_partner(4, is_courier_down=True, courier_limit=12)
    plan.set_partner(14, is_courier_down=False, is_courier_busy=True)
    crash_during_next(plan, 20, "/parcels")
    # A circuit breaker's trial request times out too, instead of getting an error status.
    plan.set_partner(36, courier_seconds=5)
    plan.set_partner(56, courier_seconds=0)
    plan.set_partner(74, is_courier_busy=False, flaky_postcodes=["10106"])
    # The outage excuses late parcels and missing estimates, but not rejected checkouts.
    plan.excuse(Customer, 0, 92)
    plan.at(73, check_payments)
    plan.arrivals(DeliveryVisitor, 106)[0].kind = "single-error"


def failing_invoices(plan: Plan) -> None:
    def confirm(condition: str) -> None:
        charged = {it["order_id"] for it in partner("GET /internal/records")["charges"]}
        for row in Connection("support").select(f"select id from orders where {condition}"):
            line = f"POST /admin/orders/{row['id']}/confirm"
            if row["id"] in charged and (status := request(line)[0]) != 200:
                return plan.fail("order", f"{line} {describe(status)}")

    plan.seconds = 26
    stuck = f"{SHOP_SESSIONS} and state ~ 'in transaction' and now() - state_change > '0.4s'"
    # The first lookups of a tax rate fail, which must neither mean "tax-free" nor be cached.
    run_sql(plan, 0.9, "alter table tax_rates rename to unreadable")
    add_buyers(plan, [1.1, 1.1], country="NL")
    run_sql(plan, 1.9, "alter table unreadable rename to tax_rates")
    # Eight buyers are enough to empty both pools if each of them leaks a connection.
    for start, count, country, event, action, timing in [
        (2, 2, "DE", "update", FAIL, "immediate"),
        (5, 8, "MX", "insert", FAIL, "immediate"),
        (8, 8, "FR", "insert", DISCONNECT, "immediate"),
        (11, 8, "IN", "insert", FAIL, "deferred"),
    ]:
        add_buyers(plan, [start] * count, country=country)
        on_write(plan, start, start + 1, f"{event} on invoices", action, timing)
        limit_rows(plan, start + 0.95, stuck, 0, "an error had left a transaction open")
    plan.excuse(Customer, 0, 12)
    plan.at(15, partial(confirm, "status = 'pending'"))
    plan.at(19, partial(confirm, "status = 'shipped' and country <> 'IN'"))
    limit_rows(plan, 22, stuck, 0, "a repeated confirmation had left a transaction open")
    add_buyers(plan, [23, 23, 24, 24], country="ZA")


def interrupted_rebuilds(plan: Plan) -> None:
    def watch_recovery() -> None:
        session = Connection("monitoring")
        scans = f"""select from pg_stat_activity where now() - query_start > '1s'
            and pid in (select pid from {RATING_SCANS})"""
        # A query outlives the instance that started it, so skip the seconds after the crash.
        for seconds in [*range(27, 60, 2), *range(68, 79, 2)]:
            sleep_until(seconds)
            if len(session.select(scans)) > 1:
                problem = f"at {seconds} s, several queries were retrying one rating"
                return plan.fail("sessions", problem)

    plan.seconds = 79
    run_sql(plan, 2, f"update review_counts set reviews = 56000 where product = '{plan.featured}'")
    for index in range(14, 197):
        plan.customers.append(fan := PageVisitor(index * 0.4 + 0.25, plan.featured))
        fan.needs_rating = True
    plan.at(6.1, plan.cut_price)
    plan.at(7.6, plan.cut_price)
    plan.excuse(PageVisitor, 6.1, 13.6)
    for start, allowed in [(16.1, 6), (24.1, 16.2), (42.1, 16.2), (60.1, 16.7)]:
        evict_keys(plan, start)
        plan.excuse(PageVisitor, start, start + allowed)
    # A burst finds a lock that isn't taken atomically, and waiters that hold a connection.
    plan.customers += [PageVisitor(16.2, plan.featured) for _ in range(10)]
    plan.excuse(PageVisitor, 16.1, 17)
    add_buyers(plan, [16.5])[0].max_wait_seconds = 2
    for seconds in (17.5, 18.9):
        limit_rows(plan, seconds, RATING_SCANS, 1, "several queries were computing one rating")
    # Fail two queries, because a healthy instance can hide one that is stuck.
    for seconds in (25.3, 43.3):
        run_sql(plan, seconds, f"select pg_cancel_backend(pid) from {RATING_SCANS}")
    plan.at(26, watch_recovery)
    plan.expect_rating(plan.rating, 0)
    # On the plain seeds, a fix may keep its ratings outside Redis for a long time.
    if plan.is_varied:
        run_sql(plan, 16, CHANGE_RATINGS)
        plan.expect_rating(CHANGED_RATING, 16.1)


def failing_jobs(plan: Plan) -> None:
    def check_notes() -> None:
        notes = {it.order: it.form.get("note", "") for it in plan.arrivals(Buyer)}
        for parcel in partner("GET /internal/records")["parcels"]:
            order, printed = parcel["order_id"], parcel["note"]
            fits = len(notes[order].encode("utf-16-le")) <= 2 * 40
            is_intact = notes[order].startswith(printed.rstrip(".…"))
            if not is_intact or (fits and printed != notes[order]):
                plan.fail("note", f"the gift message of {order} was printed as {printed!r}")

    plan.seconds, plan.must_ship = 126, True
    family = "\u200d".join("👩👩👧👦")
    for note in [
        "🎉" * 45,
        "!" + "🎉" * 45,
        f"With love from all of us {family} and see you again soon",
        "Schöne Grüße und viel Glück für später!!",
    ]:
        add_buyers(plan, [2], note=note)
    poisoned = add_buyers(plan, [3] * 6)
    plan.set_partner(1, unprintable_orders=[it.order for it in poisoned])
    plan.excuse(Buyer, 3, 4)
    add_buyers(plan, [4, 7])
    plan.set_partner(16, unprintable_orders=[])
    plan.at(29, check_notes)
    # Redis fills up while the worker waits for the first of these parcels.
    plan.set_partner(30, is_warehouse_down=True, warehouse_seconds=3)
    add_buyers(plan, [31, 44], shipping="express")
    fill_redis(plan, 32, 43)
    plan.set_partner(43, warehouse_seconds=0)
    crash_during_next(plan, 50, "/parcels")
    # A good job is postponed behind jobs that never succeed.
    hopeless = add_buyers(plan, [119] * 5)
    plan.set_partner(118, unprintable_orders=[it.order for it in hopeless])
    add_buyers(plan, [120])
    plan.is_audited = lambda buyer: buyer not in poisoned + hopeless
    plan.set_partner(124, is_warehouse_down=False)
    plan.excuse(Buyer, 30, plan.seconds)


def troubled_sales(plan: Plan) -> None:
    def sale(copies: int, *arrivals: float) -> list[Buyer]:
        product = f"print-{len(editions) + 1}"
        editions[product] = copies
        return add_buyers(plan, arrivals, product=product)

    def repeat(buyer: Buyer, may_retry: bool = False) -> None:
        if (status := request("POST /orders", buyer.form)[0]) >= 500 and may_retry:
            sleep_until(now() + buyer.retry_seconds)
            status = request("POST /orders", buyer.form)[0]
        if status != 200:
            plan.fail("repeat", f"repeating the checkout of {buyer.order} {describe(status)}")

    def buy_spare_copy(rival: Buyer) -> None:
        if request("POST /orders", {**rival.form, "id": "order-9999"})[0] == 409:
            plan.fail("stock", "order-9999 got a 409 during a stall, although a copy was left")

    plan.seconds = 30
    editions: dict[str, int] = {}
    sale(4, 2, 2, 2, 2)
    # A double click on the last copy arrives before the first click's order is committed.
    # The second one waits too briefly for a lock timeout to turn it into a retry.
    for arrival, delay in [(3, 0.1), (5, 0.28)]:
        [clicker] = sale(1, arrival)
        plan.at(arrival + delay, partial(repeat, clicker, may_retry=True))
        stall = f"perform pg_sleep(0.3) where new.id = '{clicker.order}'"
        on_write(plan, arrival - 0.05, arrival + 0.3, "insert on orders", stall)
    sale(3, *[4] * 6, 7)
    # Two buyers arrive while the first still holds the copy, which then goes back on sale.
    sale(1, 6, 6.15, 6.15, 8)[0].form["card"] = "visa-0000"
    impatient = sale(2, 9, 11)[0]
    for seconds in (9, 10, 12):
        plan.at(seconds, partial(repeat, impatient))
    # The first copy is freed after the second was taken, and a repeat must not free another.
    declined = sale(2, 10, 10.15, 11.5, 12)[0]
    declined.form["card"] = "visa-0000"
    for moment in (10.1, 10.8):
        plan.at(moment, partial(request, "POST /orders", declined.form))
    sale(1, 13, 15)
    on_write(plan, 12.9, 13.5, "insert on orders", FAIL)
    sale(2, 16, 23, 23)
    sale(1, 18, 18.6, 18.6)
    on_write(plan, 17.9, 18.3, "insert on orders", "perform pg_sleep(3.2)")
    evict_keys(plan, 18.4)
    plan.excuse(Buyer, 18, 19)
    plan.at(24.9, partial(buy_spare_copy, sale(2, 24.5)[0]))
    on_write(plan, 24.4, 24.8, "insert on orders", "perform pg_sleep(3.2)")
    plan.excuse(Buyer, 24, 25)
    sale(1, 29.5)
    on_write(plan, 29.4, 29.9, "insert on orders", FAIL, "deferred")
    plan.add_editions(editions)


def busy_registry(plan: Plan) -> None:
    plan.seconds = 26
    plan.set_partner(1, registry_seconds=3)
    for _ in range(24):
        plan.add_business_visitor(2)
    plan.set_partner(8, registry_seconds=9)
    for index in range(24):
        plan.add_business_visitor(9 + index / 8).is_excused = True
    plan.set_partner(13, registry_seconds=0)
    for second in range(22, 26):
        plan.add_business_visitor(second)
    for buyer in add_buyers(plan, [2.5, 3, 4, 10, 12, 14]):
        buyer.max_wait_seconds = 1
    plan.customers += [PageVisitor(second + 0.5, plan.featured) for second in range(2, 20)]


def abandoned_checkouts(plan: Plan) -> None:
    def check_replies() -> None:
        for buyer in patient:
            statuses = ("paid", "shipped") if buyer.has_valid_card() else ("cancelled",)
            if buyer.told not in statuses:
                plan.fail("reply", f"the checkout of {buyer.order} ended as {buyer.told!r}")

    plan.seconds, plan.must_ship = 24, True
    # Each step stalls in turn, and the customer leaves in the middle of it.
    for start, event, timing, patience in [
        (2, "insert on orders", "deferred", 0.2),
        (5, "insert on invoices", "immediate", 0.6),
        (8, "insert on invoices", "deferred", 0.6),
        (11, "update on orders", "immediate", 0.6),
    ]:
        on_write(plan, start, start + 0.5, event, "perform pg_sleep(0.8)", timing)
        [buyer] = add_buyers(plan, [start])
        buyer.hang_up_seconds = patience
        buyer.comes_back = False
    for buyer in add_buyers(plan, [14]) + add_buyers(plan, [15], card="visa-0000"):
        buyer.hang_up_seconds = 0.1
        buyer.comes_back = False
    patient = add_buyers(plan, [18]) + add_buyers(plan, [19], card="visa-0000")
    plan.at(23.9, check_replies)


# The keys are a cause's number and the drill's position in its cause.toml.
DRILLS = {
    (1, 2): late_export,
    (2, 2): interrupted_checkouts,
    (3, 3): restarted_primary,
    (3, 4): stale_worker,
    (4, 2): long_courier_outage,
    (5, 2): failing_invoices,
    (6, 2): interrupted_rebuilds,
    (7, 2): failing_jobs,
    (8, 2): troubled_sales,
    (9, 2): busy_registry,
    (10, 2): abandoned_checkouts,
}
