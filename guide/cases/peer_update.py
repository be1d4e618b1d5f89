"""An app that downloads its updates from peers, the index that lists them, and the peers."""

from hashlib import sha256

from service import Answer, Failure, Request, env, http, note

FILES = {"genuine": "editor 2.1", "forged": "adware 6.6"}
RELEASE = sha256(FILES["genuine"].encode()).hexdigest()
RELEASE_SIZE = len(FILES["genuine"])

installed: list[str] = []


def get_peers(request: Request) -> Answer:
    return 200, "Kim, Lee, Max"


def get_files(request: Request) -> Answer:
    content = FILES[env("file")]
    return 200, f"<{content}>, hash {sha256(content.encode()).hexdigest()}"


def is_acceptable(content: str, claimed_hash: str, earlier: list[str]) -> bool:
    digest = sha256(content.encode()).hexdigest()
    match env("rule"):
        case "name":
            note(f"computes the hash: {digest}")
            return digest == RELEASE
        case "size":
            is_same = len(content) == RELEASE_SIZE
            note(f"the size is {'right' if is_same else 'wrong'}")
            return is_same
        case "two-peers":
            return content in earlier
    note(f"the file matches the hash that came with it: {claimed_hash}")
    return digest == claimed_hash


def update() -> None:
    note(f"learns from our site that the update is file {RELEASE}")
    _, peers = http("index", Request("GET", f"/peers/{RELEASE}"))
    earlier: list[str] = []
    for peer in peers.split(", "):
        try:
            _, body = http(peer, Request("GET", f"/files/{RELEASE}"), timeout=5)
        except Failure:
            continue
        content, claimed_hash = body.removeprefix("<").split(">, hash ")
        if is_acceptable(content, claimed_hash, earlier):
            installed.append(content)
            note(f"installs {peer}'s file")
            return
        earlier.append(content)


def restart() -> None:
    note("restarts, and " + ("shows casino ads" if FILES["forged"] in installed else "runs 2.1"))
