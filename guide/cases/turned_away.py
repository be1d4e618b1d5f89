"""A server that gives away a username once enough servers have voted for the same person."""

from service import Answer, Failure, Request, env, http, note

SERVERS = ["Paris", "Tokyo", "Lima"]
votes: dict[str, str] = {}


def put_votes(request: Request) -> Answer:
    choice = votes.setdefault(request.path.rpartition("/")[2], request.body)
    return (200, "yes") if choice == request.body else (409, f"I voted for {choice}")


def post_names(request: Request) -> Answer:
    ballot = Request("PUT", request.path.replace("names", "votes"), request.body)
    statuses = [put_votes(ballot)[0]]
    if statuses == [200]:
        note(f"votes for {request.body}")
    for server in SERVERS:
        if server != env("name"):
            try:
                statuses.append(http(server, ballot, timeout=1)[0])
            except Failure:
                continue
    needed = {"majority": 2, "all": 3, "responders": len(statuses) // 2 + 1}[env("mode")]
    if statuses.count(200) >= needed:
        return 201, "it's yours"
    if 409 in statuses:
        return 409, "pick another name"
    return 503, "try again later"
