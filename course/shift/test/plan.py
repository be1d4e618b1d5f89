"""An ordinary day at the shop: who arrives when, and what other teams do in the meantime.

Every random choice is made before the first request, so a seed always brings the same customers.
"""

import socket
import time
from collections.abc import Callable
from contextlib import suppress
from typing import TypeVar

from customers import (
    BusinessVisitor,
    Buyer,
    Customer,
    DeliveryVisitor,
    PageVisitor,
    partner,
    prices,
)
from oncall import receive, request, rng, send
from postgres import Connection

SHIFT_SECONDS = 90
ISSUERS = ["visa", "mastercard", "amex"]

Kind = TypeVar("Kind", bound=Customer)


class Plan:
    def __init__(self, drill: int, is_varied: bool) -> None:
        self.drill = drill
        self.is_varied = is_varied
        self.seconds = SHIFT_SECONDS
        self.is_closed = False
        self.customers: list[Customer] = []
        self.events: list[tuple[float, Callable[[], object]]] = []
        # What a drill requires, and what went wrong apart from harm and damage.
        self.is_audited: Callable[[Buyer], bool] = lambda _: True
        self.must_ship = False
        self.problems: list[str] = []

        self.next_order = rng.randrange(1000, 8000)
        self.products = rng.sample(sorted(prices), len(prices))
        # Nobody buys this product, so that a new price can't overlap with a checkout.
        self.featured = self.products.pop()
        # This is what setup.psql makes every rating during a drill.
        self.rating = 3 + drill / 4
        self.report_seconds = 1
        self.add_customers()
        self.at(3, self.run_report)
        self.at(5, self.migrate)
        self.at(6.1, self.cut_price)

    def add_customers(self) -> None:
        issuers: list[str] = []
        for second in range(2, SHIFT_SECONDS):
            issuers = issuers or rng.sample(ISSUERS, len(ISSUERS))
            digits = 0 if second % 18 == 2 else rng.randrange(1, 10000)
            buyer = self.add_buyer(second, rng.choice(self.products))
            buyer.form["card"] = f"{issuers.pop()}-{digits:04}"
            buyer.form["shipping"] = "express" if second % 3 == 0 else "standard"
            self.customers.append(PageVisitor(second + 0.5, rng.choice(self.products)))
            self.customers.append(DeliveryVisitor(second + 0.7, str(rng.randrange(10000, 99999))))

    def add_buyer(self, arrival: float, product: str) -> Buyer:
        self.next_order += 1
        form = {
            "id": f"order-{self.next_order}",
            "product": product,
            "card": f"{rng.choice(ISSUERS)}-{rng.randrange(1000, 10000)}",
            "country": rng.choice(["DE", "FR", "NL"]),
            "shipping": "standard",
        }
        self.customers.append(buyer := Buyer(arrival, form))
        return buyer

    def add_business_visitor(self, arrival: float) -> BusinessVisitor:
        visitor = BusinessVisitor(arrival, f"DE{rng.randrange(100_000, 999_999)}")
        self.customers.append(visitor)
        return visitor

    def expect_rating(self, rating: float, start: float) -> None:
        for visitor in self.arrivals(PageVisitor, start):
            visitor.rating = rating if visitor.needs_rating else None

    def fail(self, kind: str, problem: str) -> None:
        """The kind links a problem to a condition in cause.toml."""
        self.problems.append(f"{kind}: {problem}")

    def arrivals(self, kind: type[Kind], start: float = 0, end: float = 1e9) -> list[Kind]:
        return [it for it in self.customers if isinstance(it, kind) and start <= it.arrival < end]

    def excuse(self, kind: type[Customer], start: float, end: float) -> None:
        for customer in self.arrivals(kind, start, end):
            customer.is_excused = True

    def leave_out(self, kind: type[Customer], start: float, end: float) -> None:
        for customer in self.arrivals(kind, start, end):
            self.customers.remove(customer)

    def at(self, seconds: float, work: Callable[[], object]) -> None:
        self.events.append((seconds, work))

    def set_partner(self, seconds: float, **conditions: object) -> None:
        self.at(seconds, lambda: partner("PUT /internal/conditions", conditions))

    def add_editions(self, sizes: dict[str, int]) -> None:
        prices.update(dict.fromkeys(sizes, 15000))
        rows = ", ".join(f"('{name}', {prices[name]}, {size})" for name, size in sizes.items())
        insert = f"insert into products (id, price, edition_size) values {rows}"
        self.at(1, lambda: Connection("catalog-import").execute(insert))
        self.set_partner(1, edition_sizes=sizes)

    def run_report(self, application: str = "finance-export") -> None:
        """Finance reads the invoices through a cursor, in one transaction."""
        try:
            session = Connection(application)
            session.execute("begin; declare export cursor for select * from invoices")
            for _ in range(self.report_seconds):
                if not self.is_closed:
                    session.execute("fetch 100 from export")
                    time.sleep(1)
            session.execute("commit")
        except OSError as error:
            self.fail("export", f"the finance export was interrupted: {error}")

    def migrate(self) -> None:
        """The pipeline waits for as long as the migration takes, and repeats it if it fails."""
        while not self.is_closed:
            with suppress(OSError), socket.socket() as connection:
                connection.settimeout(self.seconds)
                connection.connect(("app", 8080))
                send(connection, "POST /admin/migrate HTTP/1.1\r\nHost: app", None)
                if receive(connection)[0][1] == "200":
                    return
            time.sleep(2)

    def check_migration(self) -> None:
        try:
            if Connection("pipeline").select("select from invoices where currency is null"):
                self.fail("migration", "the migration left invoices without a currency")
        except OSError:
            self.fail("migration", "the migration hadn't finished by the end of the drill")

    def cut_price(self) -> None:
        price = prices[self.featured] - 100
        status, _ = request(f"PUT /admin/products/{self.featured}", {"price": price})
        if status == 200:
            prices[self.featured] = price
        else:
            self.fail("price", f"the price of {self.featured} couldn't be changed")
