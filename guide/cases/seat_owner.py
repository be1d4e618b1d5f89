"""An app that asks four ticket servers who got a seat, and the servers, of which one may lie."""

import hmac

from service import Answer, Request, env, http, note

SERVERS = ("North", "East", "South", "West")
MATCHES_NEEDED = {"two": 2, "all": len(SERVERS)}

# The app: the replies so far, and the one that it shows.
replies: list[str] = []
shown: list[str] = []


def signature(server: str, text: str) -> str:
    """A MAC with the key that this server shares with the app, as in PBFT."""
    return hmac.new(f"key of {server}".encode(), text.encode(), "sha256").hexdigest()


def get_seats(request: Request) -> Answer:
    text = f"sold to {env('owner')}"
    return 200, f"{text}, sig={signature(env('name'), text)}"


def ask(server: str) -> None:
    _, body = http(server, Request("GET", "/seats/12"))
    text, _, claimed = body.partition(", sig=")
    if env("rule") == "signed" and not shown:
        if not hmac.compare_digest(claimed, signature(server, text)):
            return
        note(f"{server}'s signature is valid")
    replies.append(text)
    if not shown and replies.count(text) >= MATCHES_NEEDED.get(env("rule"), 1):
        shown.append(text)
        note(f"shows “{text}”")
    if not shown and len(replies) == len(SERVERS):
        note("still shows “please wait”")
