"""A shop that charges a card, and a bank that charges once for each key."""

from service import Answer, Failure, Request, env, http, note, sql

charges: dict[str, str] = {}


def post_orders(request: Request) -> Answer:
    sql("INSERT INTO orders VALUES (7, 'pending')")
    charge = Request("POST", "/charges", "$30", {"Idempotency-Key": "order-7"})
    attempts = 0
    while attempts < float(env("attempts")):
        attempts += 1
        try:
            http("bank", charge, timeout=float(env("timeout")))
        except Failure:
            continue
        sql("UPDATE orders SET status = 'paid'")
        return 200, "paid"
    sql("UPDATE orders SET status = 'failed'")
    return 402, "payment failed"


def post_charges(request: Request) -> Answer:
    key = request.headers["Idempotency-Key"]
    if key not in charges:
        charges[key] = request.body
        note(f"charges {request.body}")
    return 200, "charged"


def get_statement(request: Request) -> Answer:
    return 200, ", ".join(f"{amount} paid" for amount in charges.values())
