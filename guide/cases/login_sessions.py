"""A load balancer, and the web servers behind it that keep track of who is logged in."""

from itertools import cycle

from service import Answer, Request, env, http, note, redis

SESSION = "s41"
turns = cycle(["web1", "web2"])
pinned: dict[str, str] = {}
sessions: dict[str, str] = {}


def forward(request: Request) -> Answer:
    server = pinned.get(request.headers.get("Cookie", "")) or next(turns)
    status, body = http(server, request)
    if env("mode") == "sticky":
        pinned[SESSION] = server
    return status, body


def post_login(request: Request) -> Answer:
    if env("role") == "balancer":
        return forward(request)
    if env("mode") == "shared":
        redis("SET", SESSION, "Alice", "EX", 86400)
    else:
        sessions[SESSION] = "Alice"
        note(f'sets sessions["{SESSION}"] = Alice')
    if env("mode") == "copy":
        http(env("peer"), Request("PUT", f"/sessions/{SESSION}", "Alice"))
    return 200, f"welcome, Alice! Set-Cookie: {SESSION}"


def deploy() -> None:
    note("shuts down for a deploy")


def put_sessions(request: Request) -> Answer:
    sessions[request.path.split("/")[-1]] = request.body
    return 200, None


def get_cart(request: Request) -> Answer:
    if env("role") == "balancer":
        return forward(request)
    session = request.headers["Cookie"]
    if env("mode") == "shared":
        user = redis("GET", session)
    else:
        user = sessions.get(session)
        note(f'reads sessions["{session}"]: {user or "nothing"}')
    return (200, f"{user}'s cart") if user else (401, "please log in again")
