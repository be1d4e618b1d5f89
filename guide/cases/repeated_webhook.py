"""A payment provider that resends webhooks, and a shop that records each top-up once."""

from service import Answer, Failure, Request, env, http, note, sql

ATTEMPTS = 3


def notify(event: str) -> None:
    webhook = Request("POST", "/webhooks", {"id": event, "amount": 20})
    for _ in range(ATTEMPTS):
        try:
            if http("shop", webhook, timeout=5)[0] == 200:
                note(f"marks {event} as delivered")
                return
        except Failure:
            continue
    note("disables the shop's webhook")


def post_webhooks(request: Request) -> Answer:
    event, amount = request.body["id"], request.body["amount"]
    if env("mode") == "amount" and sql("SELECT id FROM topups WHERE amount = %s", amount).rows:
        return 200, "ok"
    added = sql("INSERT INTO topups VALUES (%s, %s) ON CONFLICT DO NOTHING", event, amount)
    if not added.count and env("mode") == "conflict":
        return 409, "duplicate"
    return 200, "ok"
