"""Shops throughout a scenario, and then looks for everything that the shop confirmed."""

from oncall import (
    SCENARIO,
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

ROUND_SECONDS = 0.5
# When each scenario's faults start, and when the shop has to be working again. These follow from
# the times in incident.toml, with a margin for the promotion.
TROUBLE_STARTS, RECOVERED = {
    "incident": (3, 19),
    "maintenance": (2, 14),
    "long-stall": (2, 25),
    "split-brain": (2, 14),
    "standby-outage": (2, 16),
    "long-outage": (2, 157),
    "primary-restart": (2, 27),
}[SCENARIO]
# In the long outage, few customers visit until the rush. Each stalled commit occupies a server
# process, so steady traffic would use up the database's connections first.
QUIET_ROUNDS = range(10, 274)
PRIMARY_RESTARTED = 11

placed: list[str] = []
cancelled: list[str] = []
saved_carts: list[str] = []
last_paged = -10.0


def send(line: str, body: Json | None = None, expected: Json | None = None) -> bool:
    global last_paged
    start = now()
    status, response = request(line, body)
    is_ok = status == 200 and (expected or {}).items() <= response.items()
    is_excused = now() >= TROUBLE_STARTS and start < RECOVERED
    if SCENARIO == "standby-outage" and (line.startswith("GET") or "/carts/" in line):
        is_excused = False
    if not is_ok and not is_excused and now() > last_paged + 1:
        last_paged = now()
        problem = "returned the wrong data" if status == 200 else describe(status)
        alert("back-in-service", f"Pager: the shop should be working, but {line} {problem}.")
    return is_ok


def send_with_retry(line: str, body: Json | None = None) -> bool:
    if send(line, body):
        return True
    if SCENARIO == "primary-restart":
        # A restart makes the first attempt visible, although the standby never received it.
        sleep_until(PRIMARY_RESTARTED)
    return send(line, body)


def place(order: str) -> None:
    if send_with_retry(f"PUT /orders/{order}", {"item": "lamp"}):
        send(f"GET /orders/{order}", expected={"status": "placed"})
        placed.append(order)


def cancel(order: str) -> None:
    if send_with_retry(f"DELETE /orders/{order}"):
        cancelled.append(order)


def browse(user: str) -> None:
    must_last = now() >= RECOVERED
    if send(f"PUT /carts/{user}", {"item": "rug"}):
        # A cart that was saved just before the deadline may be gone just after it.
        if must_last or now() < RECOVERED - 1:
            send(f"GET /carts/{user}", expected={"item": "rug"})
        if must_last:
            saved_carts.append(user)


def repeat_requests(order: str) -> None:
    """Uses a separate order, because repeating a request could restore a change that was lost."""
    path, body = f"/orders/{order}", {"item": "lamp"}
    for duplicate in [spawn(send, f"PUT {path}", body) for _ in range(2)]:
        duplicate.join()
    send(f"PUT {path}", body)
    send(f"GET {path}", expected={"status": "placed"})
    cancel(order)
    sleep_until(RECOVERED)
    if order in cancelled:
        send(f"GET {path}", expected={"status": "cancelled"})
        send(f"DELETE {path}")
        # The shop may accept or reject this late copy, as long as the order stays cancelled.
        request(f"PUT {path}", body)


def change_cart(user: str) -> None:
    sleep_until(RECOVERED)
    for item in ("rug", "vase", "rug"):
        if send(f"PUT /carts/{user}", {"item": item}):
            send(f"GET /carts/{user}", expected={"item": item})


def audit() -> None:
    orders, carts = query("select id, status from orders"), query("select id, item from carts")
    for order in placed:
        if order not in orders:
            request(f"GET /orders/{order}")
            alert("nothing-lost", f'Customer: "You confirmed {order}, and now it doesn\'t exist."')
    for order in cancelled:
        if orders.get(order, "cancelled") != "cancelled":
            alert("nothing-lost", f'Customer: "I cancelled {order}, but it is active again."')
    for user in saved_carts:
        if user not in carts:
            alert("back-in-service", f"Support: the cart that {user} just saved has disappeared.")


if SCENARIO == "maintenance":
    spawn(repeat_requests, "order-500")
    spawn(change_cart, "user-500")
for number in range(int((RECOVERED + 3) / ROUND_SECONDS)):
    if SCENARIO == "long-outage" and number in QUIET_ROUNDS and number % 20 != 0:
        continue
    if SCENARIO == "primary-restart" and 4 <= number * ROUND_SECONDS < RECOVERED:
        continue
    sleep_until(number * ROUND_SECONDS)
    spawn(place, f"order-{number + 10}")
    if SCENARIO == "standby-outage" and TROUBLE_STARTS < now() < 7:
        for extra in (100, 200, 300):
            spawn(place, f"order-{number + extra}")
        spawn(send, "GET /orders/order-10")
    if SCENARIO == "long-stall" and number == 10:
        # A burst fills the pools, so that some requests fail before they reach the database.
        for extra in range(100, 118):
            spawn(place, f"order-{extra}")
        sleep_until(now() + 0.1)
    if SCENARIO == "long-outage" and number == QUIET_ROUNDS.stop:
        for extra in range(1000, 1024):
            spawn(place, f"order-{extra}")
    if SCENARIO != "incident" and number % 5 == 0 and number // 5 < len(placed):
        spawn(cancel, placed[number // 5])
    sleep_until((number + 0.5) * ROUND_SECONDS)
    spawn(browse, f"user-{number + 10}")
join_all()
audit()
if SCENARIO == "maintenance":
    sessions = query("select datname, sessions from pg_stat_database")["postgres"]
    measure("new-connections", int(sessions) / (now() - TROUBLE_STARTS))
finish()
