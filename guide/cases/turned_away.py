"""A server that gives away a username once enough servers have reserved it for the same person."""

from service import Answer, Failure, Request, env, http

SERVERS = ["Paris", "Tokyo", "Lima"]
reserved: dict[str, str] = {}


def put_holds(request: Request) -> Answer:
    holder = reserved.setdefault(request.path.rpartition("/")[2], request.body)
    return (200, "agreed") if holder == request.body else (409, "taken")


def post_names(request: Request) -> Answer:
    hold = Request("PUT", request.path.replace("names", "holds"), request.body)
    statuses = [put_holds(hold)[0]]
    for server in SERVERS:
        if server != env("name"):
            try:
                statuses.append(http(server, hold, timeout=1)[0])
            except Failure:
                continue
    needed = {"majority": 2, "all": 3, "responders": len(statuses) // 2 + 1}[env("mode")]
    if statuses.count(200) >= needed:
        return 201, "it's yours"
    return 503, "try again later"
