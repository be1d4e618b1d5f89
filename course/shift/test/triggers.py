"""What each cause changes about an ordinary day, in the shift and in the drills that repeat it.

The times here go together with those of the faults in each cause.toml.
"""

from contextlib import suppress
from enum import IntEnum

from customers import Buyer, Customer, DeliveryVisitor, PageVisitor
from failures import delay_migration, fill_redis
from oncall import rng, sleep_until
from plan import ISSUERS, SHIFT_SECONDS, Plan
from postgres import Connection


class Cause(IntEnum):
    """The numbers in each cause.toml."""

    LOCK_QUEUE = 1
    BILLED = 2
    VANISHED = 3
    RETRY_STORM = 4
    EXHAUSTED_POOL = 5
    STAMPEDE = 6
    POISON_MESSAGE = 7
    OVERSOLD = 8
    BLOCKED_RUNTIME = 9
    CANCELLED_CHECKOUT = 10


def lock_queue(plan: Plan) -> None:
    plan.report_seconds = SHIFT_SECONDS
    if plan.drill:
        plan.seconds, plan.report_seconds = 26, 14
        plan.at(25.5, plan.check_migration)
        # The crash interrupts the first attempt, however short its lock timeout is.
        delay_migration(plan, 4, 6)
        plan.leave_out(Customer, 4.9, 8)
        plan.events.remove((6.1, plan.cut_price))
        for buyer in plan.arrivals(Buyer):
            buyer.max_wait_seconds = 2


def billed(plan: Plan) -> None:
    slow, failing = rng.sample(ISSUERS, 2)
    plan.set_partner(4, slow_issuers={slow: 2.8})
    if plan.drill:
        plan.seconds, plan.must_ship = 82, True
        plan.set_partner(8, slow_issuers={slow: 12}, failing_issuers=[failing])
        plan.set_partner(80, slow_issuers={}, failing_issuers=[])
        plan.excuse(Customer, 4, 18)
        plan.leave_out(Customer, 18, SHIFT_SECONDS)


def vanished(plan: Plan) -> None:
    instance = rng.choice(["app-1", "app-2"])

    def drop_connections() -> None:
        """Only some connections to the old primary survive the network trouble."""
        with suppress(OSError):
            old_primary = Connection("provider")
            sleep_until(9.8)
            old_primary.execute(
                "select pg_terminate_backend(pid) from pg_stat_activity "
                f"where application_name in ('worker', '{instance}')"
            )

    if plan.drill:
        recovered = 28 if plan.drill == 1 else 72
        plan.seconds = recovered + 4
        # The other teams' jobs would fail during the failover, whatever the fix.
        plan.events.clear()
        # Replication stops between this order and its invoice.
        plan.add_buyer(6.4 if plan.drill == 1 else 4.4, plan.products[0])
        plan.is_audited = Buyer.is_confirmed
        plan.excuse(Customer, 0, recovered)
        plan.leave_out(PageVisitor, 0, recovered)
        plan.leave_out(DeliveryVisitor, 0, recovered)
    if plan.drill < 2:
        plan.at(4, drop_connections)


def retry_storm(plan: Plan) -> None:
    start = rng.choice([4, 5, 6])
    plan.set_partner(start, is_courier_down=True, courier_limit=12)
    plan.set_partner(start + 4, is_courier_down=False)
    if plan.drill:
        plan.seconds = 34
        unlucky = plan.arrivals(DeliveryVisitor)[0]
        unlucky.kind = "single-error"
        plan.set_partner(0, flaky_postcodes=[unlucky.postcode])
        plan.excuse(Customer, start, 28)


def exhausted_pool(plan: Plan) -> None:
    countries = rng.sample(["CH", "NO", "GB", "US", "CA", "JP", "AU", "NZ"], 8)
    for index, buyer in enumerate(plan.arrivals(Buyer, 6)):
        if index % 5 != 4:
            buyer.form["country"] = countries[index % 8 if plan.drill else 0]
    if plan.drill:
        plan.seconds = 22


def stampede(plan: Plan) -> None:
    reviews = f"update review_counts set reviews = 56000 where product = '{plan.featured}'"
    plan.at(2, lambda: Connection("review-import").execute(reviews))
    fans = [PageVisitor(it * 0.4 + 0.25, plan.featured) for it in range(10, 224)]
    plan.customers += fans
    # With this rush, some payments are in progress at the moment when a pool fills up.
    for index in range(20):
        plan.add_buyer(7.5 + index * 0.12, rng.choice(plan.products))
    if plan.drill:
        plan.seconds = 44
        plan.at(22.1, plan.cut_price)
        plan.leave_out(Buyer, 14, SHIFT_SECONDS)
        plan.excuse(Customer, 22, 27)
        for fan in fans:
            fan.is_excused = 6 < fan.arrival < 12 or 22 < fan.arrival < 40
            fan.needs_rating = True
        plan.expect_rating(plan.rating, 0)


def poison_message(plan: Plan) -> None:
    greetings = [
        "Happy birthday, Grandma! Lots of love! ",
        "Congratulations on your new home, Alex ",
        "Thank you for looking after our cat!!! ",
    ]
    express = [it for it in plan.arrivals(Buyer, 5) if it.form["shipping"] == "express"]
    for buyer, greeting in zip([express[0], express[2]], rng.sample(greetings, 2)):
        buyer.form["note"] = greeting + rng.choice("🎂🎉🎁") + " See you soon"
    express[1].form["note"] = "Enjoy! 🎁"
    if plan.drill:
        plan.seconds = 68
        unprintable = express[3]
        unprintable.is_excused = True
        plan.set_partner(0, unprintable_orders=[unprintable.order])
        plan.is_audited = lambda it: it is not unprintable
        plan.set_partner(30, is_warehouse_down=True)
        # Redis rejects writes during retries. In drill 2, that would hide an unbounded backoff.
        fill_redis(plan, 35, 66)
        plan.set_partner(66, is_warehouse_down=False)
        plan.excuse(Buyer, 26, 34)
        plan.leave_out(Customer, 34, SHIFT_SECONDS)


def oversold(plan: Plan) -> None:
    first = rng.randrange(10, 80)
    # With two copies, two instances that each take one order at a time would get away with it.
    copies = 1 if plan.drill else 2
    sales = {f"print-{first + it}": 4.4 + 7 * it for it in range(12)}
    plan.add_editions(dict.fromkeys(sales, copies))
    for product, start in sales.items():
        for _ in range(5):
            plan.add_buyer(start, product)
    if plan.drill:
        plan.seconds = 20
        build_index = "begin; lock orders in share mode; select pg_sleep(1.2); commit"
        plan.at(11.35, lambda: Connection("index-build").execute(build_index))


def blocked_runtime(plan: Plan) -> None:
    plan.set_partner(4, registry_seconds=2.8)
    for second in range(3, SHIFT_SECONDS):
        plan.add_business_visitor(second + 0.3)
    if plan.drill:
        plan.seconds = 16
        for buyer in plan.arrivals(Buyer):
            buyer.max_wait_seconds = 1


def cancelled_checkout(plan: Plan) -> None:
    """A new version of the mobile app gives up sooner than a payment takes, and then retries."""
    for index, buyer in enumerate(plan.arrivals(Buyer, 5)):
        if index % 3 != 2:
            buyer.hang_up_seconds = rng.choice([0.15, 0.2, 0.25])
    if plan.drill:
        plan.seconds, plan.must_ship = 14, True


TRIGGERS = {
    Cause.LOCK_QUEUE: lock_queue,
    Cause.BILLED: billed,
    Cause.VANISHED: vanished,
    Cause.RETRY_STORM: retry_storm,
    Cause.EXHAUSTED_POOL: exhausted_pool,
    Cause.STAMPEDE: stampede,
    Cause.POISON_MESSAGE: poison_message,
    Cause.OVERSOLD: oversold,
    Cause.BLOCKED_RUNTIME: blocked_runtime,
    Cause.CANCELLED_CHECKOUT: cancelled_checkout,
}
