"""Devices that edit a note offline, and a server that syncs it in one of several ways."""

from service import Answer, Failure, Request, env, http, note, now

# This device's or server's copy, as pairs of an ID and a word.
words = [("w1", "Buy"), ("w2", "milk")]
edited_at = 0.0
# A device's requests that the server hasn't acknowledged.
outbox: list[Request] = []


def text() -> str:
    return " ".join(word for _, word in words)


def index_after(word_id: str) -> int:
    return [known for known, _ in words].index(word_id) + 1


def insert(index: int, addition: str, author: str) -> None:
    """IDs come from the author and the text, so both sides derive the same ones."""
    words[index:index] = [(f"{author}-{word}", word) for word in addition.split()]


def edit(position: str, *added: str) -> None:
    index, addition = int(position), " ".join(added)
    anchor = words[index - 1][0]
    insert(index, addition, env("name"))
    note(f"edits the note to “{text()}”")
    match env("rule"):
        case "ids":
            outbox.append(Request("POST", f"/edits/{env('name')}", f"“{addition}” after {anchor}"))
        case "positions":
            outbox.append(Request("POST", f"/edits/{env('name')}", f"“{addition}” at {index}"))
        case "newest":
            outbox.append(Request("PUT", f"/note?edited={now():.0f}", text()))
        case _:
            outbox.append(Request("PUT", "/note", text()))


def sync() -> None:
    try:
        while outbox:
            http("server", outbox[0], timeout=60)
            outbox.pop(0)
    except Failure:
        pass  # The edit stays in the outbox for the next sync.


def load() -> None:
    http("server", Request("GET", "/note"))


def get_note(request: Request) -> Answer:
    return 200, text()


def put_note(request: Request) -> Answer:
    global edited_at
    stamp = float(request.path.partition("=")[2] or now())
    if stamp >= edited_at:
        edited_at = stamp
        words.clear()
        insert(0, request.body, "server")
    return 200, None


def post_edits(request: Request) -> Answer:
    addition, relation, place = request.body.rsplit(" ", 2)
    index = index_after(place) if relation == "after" else int(place)
    insert(index, addition.strip("“”"), request.path.split("/")[-1])
    return 200, None
