"""A poll whose Redis driver resends an unanswered command after it reconnects."""

from typing import Any

from service import Answer, Failure, Request, env, note, redis


def driver(*words: object) -> Any:
    try:
        return redis(*words)
    except Failure:
        note("opens a new connection")
        return redis(*words)


def post_votes(request: Request) -> Answer:
    voter = request.body["user"]
    if driver("GET", "poll") != "open":
        return 403, "the poll is closed"
    match env("mode"):
        case "set":
            driver("SADD", "votes", voter)
            return 200, f"total: {driver('SCARD', 'votes')}"
        case "script":
            total = driver("EVAL", "return redis.call('INCR', KEYS[1])", 1, "votes")
            return 200, f"total: {total}"
        case "guard" if not driver("SETNX", f"voted:{voter}", 1):
            return 409, "already voted"
    return 200, f"total: {driver('INCR', 'votes')}"
