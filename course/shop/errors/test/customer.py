"""Changes and reads prices for as long as the deploy lasts, and then audits the table."""

import itertools

from oncall import (
    SCENARIO,
    WITHOUT,
    Json,
    alert,
    describe,
    finish,
    join_all,
    measure,
    now,
    query,
    request,
    sleep_until,
    spawn,
)

DEPLOY_STARTS = 2
DEPLOY_SECONDS_MAX = 80
ROUND_SECONDS = 0.6

# A product becomes uncertain when a write fails, because that write may still take effect.
prices = {product: 1000 + product for product in range(1, 201)}
uncertain: set[int] = set()
new_prices = itertools.count(2001, 7)
last_paged = -10.0


def timed(line: str, body: Json | None = None) -> Json | None:
    global last_paged
    start = now()
    status, response = request(line, body)
    seconds = now() - start
    if (status != 200 or seconds > 1.1) and now() > last_paged + 2:
        last_paged = now()
        problem = f"took {seconds:.1f} s" if status == 200 else describe(status)
        alert("available", f"Pager: product pages are slow or failing. {line} {problem}.")
    return response if status == 200 else None


def write(product: int) -> None:
    prices[product] = next(new_prices)
    if timed(f"PUT /products/{product}", {"cents": prices[product]}) is None:
        uncertain.add(product)


def read(product: int) -> None:
    response = None if product in uncertain else timed(f"GET /products/{product}")
    if response is not None and response.get("cents") != prices[product]:
        shown = response.get("cents") or "no price"
        complaint = f"Product {product} costs {prices[product]} cents, but its page shows {shown}."
        alert("current-price", f'Merchant: "{complaint}"')


def edit(number: int) -> None:
    """Each round has its own product, so that later writes cannot cover up the damage.

    The load balancer alternates between the instances. With an odd number of requests, each
    instance reads and overwrites what the other one wrote.
    """
    product = (1 + number // 3, 200 - number // 3, 201 + number // 3)[number % 3]
    for step in (write, read, read, write, read, read):
        step(product)
    read(100 + number % 20)


def crawl() -> None:
    for product in range(100, 130):
        sleep_until(1.5 + (product - 100) / 10)
        spawn(read, product)


def reprice() -> None:
    """Keeps a few rows locked, so that a backfill meets prices that change while it waits.

    These writes can hold each other up whatever the fix, so they have no time limit.
    """

    def save(product: int) -> None:
        prices[product] = 90000 + product
        if request(f"PUT /products/{product}", {"cents": prices[product]})[0] != 200:
            uncertain.add(product)

    query(
        "create trigger slow_write after update on products for each row "
        "when (old.price < 900 and new.price >= 900) execute function stall(0.25)"
    )
    # The locked rows are adjacent, so a backfill that goes through the table must run into them.
    for index, product in enumerate(range(200, 0, -1)):
        sleep_until(DEPLOY_STARTS + index / 10)
        if deploy.is_alive():
            spawn(save, product)


def audit_export() -> None:
    exported = query("select id, price_cents from products")
    for product in sorted(prices.keys() - uncertain):
        if (cents := exported.get(str(product))) and float(cents) == prices[product]:
            continue
        problem = f"costs {prices[product]} cents, but its price_cents is {cents or 'missing'}"
        return alert("finance-export", f"Finance: product {product} {problem}.")


if SCENARIO == "incident" and "crawler" not in WITHOUT:
    spawn(crawl)
is_deployed = "deploy" not in WITHOUT
deploy = spawn(query, "call wait_for_deploy()") if is_deployed else spawn(sleep_until, 12)
if SCENARIO == "repricing":
    spawn(reprice)
rounds = 0
while deploy.is_alive() and now() < DEPLOY_SECONDS_MAX:
    if SCENARIO == "repricing":
        spawn(request, "GET /products/1")
        spawn(request, f"PUT /products/{201 + rounds}", {"cents": 1000})
    else:
        spawn(edit, rounds)
    rounds += 1
    sleep_until(rounds * ROUND_SECONDS)
if deploy.is_alive():
    alert("finance-export", f"Finance: the deploy is still running after {DEPLOY_SECONDS_MAX} s.")
    raise SystemExit
join_all()
if SCENARIO == "rollback":
    measure("deploy-time", now() - DEPLOY_STARTS)
    for edited in [it for it, cents in prices.items() if cents != 1000 + it]:
        read(edited)
elif is_deployed:
    audit_export()
    if (code := request("GET /products/999")[0]) != 404:
        alert("available", f"Pager: GET /products/999 should return 404, but it {describe(code)}.")
finish()
