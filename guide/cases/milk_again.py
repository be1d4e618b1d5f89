"""A device that keeps a copy of a cart, and merges the copies that another device sends."""

from service import Answer, Failure, Request, env, http, note

# Each entry is an item's name, followed by the ID of its addition if the rule uses IDs.
entries: list[str] = []
removed: set[str] = set()
additions = 0


def name_of(entry: str) -> str:
    return entry.split("#")[0]


def listed(items: list[str]) -> str:
    return ", ".join(items) or "empty"


def open_app() -> None:
    note(f"opens the app, and loads its saved cart: {listed(entries)}")


def post_cart(request: Request) -> Answer:
    global additions
    additions += 1
    suffix = f"#{env('device')}{additions}" if env("rule") == "removed-ids" else ""
    if request.body + suffix not in entries:
        entries.append(request.body + suffix)
    return 200, None


def delete_cart(request: Request) -> Answer:
    matches = [entry for entry in entries if name_of(entry) == request.path.split("/")[-1]]
    entries[:] = [entry for entry in entries if entry not in matches]
    if env("rule").startswith("removed-"):
        removed.update(matches)
    return 200, None


def get_cart(request: Request) -> Answer:
    return 200, listed(sorted({name_of(entry) for entry in entries}))


def sync(other: str) -> None:
    state = entries + [f"no {entry}" for entry in sorted(removed)]
    try:
        http(other, Request("POST", "/sync", listed(state)), timeout=60)
    except Failure:
        pass  # The next sync sends everything again.


def post_sync(request: Request) -> Answer:
    state = [] if request.body == "empty" else request.body.split(", ")
    removed.update(entry.removeprefix("no ") for entry in state if entry.startswith("no "))
    theirs = [entry for entry in state if not entry.startswith("no ")]
    merged = theirs if env("rule") == "replace" else dict.fromkeys(entries + theirs)
    entries[:] = [entry for entry in merged if entry not in removed]
    return 200, f"now {listed(entries)}"
