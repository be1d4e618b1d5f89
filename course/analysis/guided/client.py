"""Reads and writes the notes of three users, and prints each operation for splitbrain to check."""

from __future__ import annotations

import itertools
import json
import random
import sys
import time
from http.client import HTTPConnection, HTTPException

address, name = sys.argv[1:]


def request(method: str, user: str, body: str | None = None) -> str | None:
    """Returns the response body, or None after an error or a timeout. It never retries."""
    connection = HTTPConnection(address, timeout=2)
    try:
        connection.request(method, f"/notes/{user}", body)
        response = connection.getresponse()
        return response.read().decode() if response.status == 200 else None
    except (OSError, HTTPException):
        time.sleep(0.05)
        return None
    finally:
        connection.close()


def report(kind: str, function: str, user: str, note: str | None) -> None:
    """`kind` is "invoke" before a request, and "ok", "fail" or "info" after it."""
    print(json.dumps({"type": kind, "f": function, "key": user, "value": note}))


def read(user: str) -> None:
    report("invoke", "read", user, None)
    note = request("GET", user)
    report("fail" if note is None else "ok", "read", user, note or None)


def write(user: str, note: str) -> None:
    raise NotImplementedError("TODO: send a PUT request, and report it as a write")


# Every note is unique and starts with its owner's name, so that a mix-up is easy to see.
users = ["alice", "bob", "carol"]
for user in users:
    write(user, f"{user}-{name[-1]}.0")
for number in itertools.count(1):
    user = random.choice(users)
    if random.random() < 0.7:
        read(user)
    else:
        write(user, f"{user}-{name[-1]}.{number}")
