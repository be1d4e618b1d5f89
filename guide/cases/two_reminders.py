"""Two servers that can send a daily reminder, and the mail server that delivers it."""

from service import Answer, Failure, Request, env, http, note, sql

is_active = False
inbox: list[str] = []


def activate() -> None:
    global is_active
    is_active = True
    note("becomes active")


def get_health(request: Request) -> Answer:
    return 200, "ok"


def check_main() -> None:
    for _ in range(int(env("checks"))):
        try:
            http("main", Request("GET", "/health"), timeout=float(env("timeout")))
            return
        except Failure:
            continue
    activate()


def remind() -> None:
    if not is_active:
        return
    claim = "INSERT INTO runs VALUES ('May 4') ON CONFLICT DO NOTHING"
    if env("mode") != "claim" or sql(claim).count:
        http("mail", Request("POST", "/emails", "Rent is due"))


def post_emails(request: Request) -> Answer:
    inbox.append(request.body)
    return 200, "sent"


def get_inbox(request: Request) -> Answer:
    return 200, ", ".join(inbox)
