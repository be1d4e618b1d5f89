"""A server with a replicated log. An entry counts once a second server has stored it."""

from service import Answer, Failure, Request, env, http, note

log: list[str] = []


def copy_to(server: str, entry: str) -> bool:
    try:
        http(server, Request("POST", "/log", entry), timeout=float(env("timeout")))
    except Failure:
        return False
    return True


def post_log(request: Request) -> Answer:
    log.append(request.body)
    return 200, "stored"


def post_transfers(request: Request) -> Answer:
    log.append(request.body)
    note("adds the transfer to its own log")
    if copy_to("Tokyo", request.body) or copy_to("Lima", request.body):
        return 200, "sent"
    if env("mode") == "unknown":
        return 504, "outcome unknown"
    if env("mode") == "undo":
        log.pop()
        note("removes the transfer from its own log")
    return 503, "not sent"


def take_over() -> None:
    note("is elected leader")
    for entry in log:
        if copy_to("Lima", entry):
            note(f"sends {entry}")
