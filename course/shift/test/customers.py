"""What each customer does and remembers, and when their trouble sets off the pager."""

import socket
import time
from contextlib import suppress

from oncall import Json, describe, log, now, request, send

PATIENCE_SECONDS = 8
PAGE_WINDOW_SECONDS = 20

ERRORS = "Requests to the shop are failing."
COMPLAINTS = "Customers say that they have paid, but their orders haven't shipped."
# How many customers need to have a symptom before the pager fires.
PAGE_THRESHOLDS = {ERRORS: 10, COMPLAINTS: 3}

prices: dict[str, int] = {}
harmed: list["Customer"] = []
symptoms: dict[str, list[float]] = {ERRORS: [], COMPLAINTS: []}


def partner(line: str, body: Json | None = None) -> Json:
    status, response = request(line, body, "partner:8080")
    assert status == 200, f"{line} {describe(status)}"
    return response


def report(symptom: str) -> None:
    if (times := symptoms.get(symptom)) is None:
        return
    times.append(now())
    if sum(it > now() - PAGE_WINDOW_SECONDS for it in times) >= PAGE_THRESHOLDS[symptom]:
        symptoms.pop(symptom, None)
        log(f"page: {symptom}")


class Customer:
    """Arrives at a fixed time, however the shop treated earlier customers."""

    def __init__(self, arrival: float) -> None:
        self.arrival = arrival
        self.complaint = ""
        # The kind of problem, which links it to a condition in cause.toml.
        self.kind = ""
        # Whether a drill makes trouble for this customer that no fix could avoid.
        self.is_excused = False

    def visit(self) -> None:
        raise NotImplementedError

    def harm(self, kind: str, complaint: str, symptom: str = "") -> None:
        if not self.complaint:
            self.kind = self.kind or kind
            self.complaint = complaint
            harmed.append(self)
            log(f"harmed {len(harmed)}")
            report(symptom)

    def get(self, kind: str, path: str) -> Json | None:
        status, response = request(f"GET {path}")
        if status == 200:
            return response
        self.harm(kind, f"GET {path} {describe(status)}", ERRORS)
        return None


class PageVisitor(Customer):
    def __init__(self, arrival: float, product: str) -> None:
        super().__init__(arrival)
        self.product = product
        self.route = "products"
        self.needs_rating = False
        # If it is known, the rating that the page has to show.
        self.rating: float | None = None

    def visit(self) -> None:
        price = prices[self.product]
        if (page := self.get("page", f"/{self.route}/{self.product}")) is None:
            return
        if page.get("price") not in (price, prices[self.product]):
            self.harm("price", f"the page for {self.product} showed the wrong price")
        elif self.needs_rating and not page.get("rating"):
            self.harm("rating", f"the page for {self.product} didn't show its rating")
        elif self.rating and page.get("rating") != self.rating:
            self.harm("rating", f"the page for {self.product} showed the wrong rating")


class DeliveryVisitor(Customer):
    def __init__(self, arrival: float, postcode: str) -> None:
        super().__init__(arrival)
        self.postcode = postcode

    def visit(self) -> None:
        estimate = self.get("estimate", f"/delivery/{self.postcode}")
        if estimate is not None and estimate.get("days") != 1 + sum(self.postcode.encode()) % 4:
            # An outage excuses a missing estimate, but not one that was made up.
            is_missing = estimate.get("days") is None
            self.is_excused &= is_missing
            kind = "estimate" if is_missing else "made-up"
            self.harm(kind, f"the delivery estimate for {self.postcode} was wrong or missing")


class BusinessVisitor(Customer):
    def __init__(self, arrival: float, vat_number: str) -> None:
        super().__init__(arrival)
        self.vat_number = vat_number

    def visit(self) -> None:
        answer = self.get("vat", f"/vat/{self.vat_number}")
        is_registered = partner(f"GET /internal/vat/{self.vat_number}")["valid"]
        if answer is not None and answer.get("valid") != is_registered:
            self.is_excused &= answer.get("valid") is None
            self.harm("vat", f"the check of {self.vat_number} didn't give the registry's answer")


class Buyer(Customer):
    def __init__(self, arrival: float, form: dict[str, str]) -> None:
        super().__init__(arrival)
        self.form = form
        self.order = form["id"]
        self.price = 0
        self.max_wait_seconds = 10
        self.retry_seconds = 1
        # If it is set, the first attempt is abandoned after this long.
        self.hang_up_seconds = 0.0
        self.comes_back = True
        # The order's status according to the checkout, if that responded with one.
        self.told = ""

    def is_confirmed(self) -> bool:
        return self.told in ("paid", "shipped", "on_hold")

    def has_valid_card(self) -> bool:
        return not self.form["card"].endswith("-0000")

    def visit(self) -> None:
        self.price = prices[self.form["product"]]
        if self.hang_up_seconds:
            self.hang_up()
            if not self.comes_back:
                return
            time.sleep(self.retry_seconds)
        status, response = request("POST /orders", self.form)
        if status == 0 or status >= 500:
            report(ERRORS)
            time.sleep(self.retry_seconds)
            status, response = request("POST /orders", self.form)
        self.told = str(response.get("status", "")) if status == 200 else ""
        if status not in (200, 409):
            self.harm("checkout", f"the checkout of {self.order} {describe(status)}")
            return
        if (waited := now() - self.arrival) > self.max_wait_seconds:
            self.harm("checkout", f"the checkout of {self.order} took {waited:.1f} seconds")
        time.sleep(PATIENCE_SECONDS)
        if status == 409:
            if partner("GET /stock").get(self.form["product"]) != 0:
                self.harm("stock", f"{self.order} was rejected, although the product was in stock")
        elif self.has_valid_card():
            self.track_parcel()

    def hang_up(self) -> None:
        with suppress(OSError), socket.socket() as connection:
            connection.connect(("app", 8080))
            send(connection, "POST /orders HTTP/1.1\r\nHost: app", self.form)
            connection.settimeout(self.hang_up_seconds)
            connection.recv(1)

    def track_parcel(self) -> None:
        records = partner(f"GET /orders/{self.order}")
        if records["parcels"]:
            self.get("page", f"/orders/{self.order}")
        elif any(not it["refunded"] for it in records["charges"]):
            log(f'support: "I paid for {self.order}. Where is it?"')
            self.harm("shipping", f"{self.order} was paid for, but didn't ship in time", COMPLAINTS)
        else:
            complaint = f"{self.order} didn't go through, although the card was valid"
            self.harm("checkout", complaint, ERRORS)
