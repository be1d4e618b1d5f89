#!/usr/bin/env python3
"""Shows a race condition in a running application. It writes data, so use a test database."""

import argparse
import json
import os
import random
import re
import shlex
import subprocess
import sys
import time
import uuid
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from typing import Any
from urllib.parse import quote, quote_plus, urlsplit

RACE: dict[str, Any] = {}

Outcome = dict[str, Any]
DELAYS = [0, 0.002, 0, 0.01]


class Users:
    """New users, with their cookies and the values for their {{placeholders}}."""

    def __init__(self, urls: list[str]) -> None:
        self.cookies: dict[str, dict[str, str]] = {}
        self.values = {name: os.environ[name] for name in RACE["variables"]}
        self.values.update(zip(RACE["services"], [it.rstrip("/") for it in urls], strict=True))
        for name in RACE["ids"]:
            number = str(random.randrange(10**8, 10**9))
            formats = {"uuid": str(uuid.uuid4()), "unique": f"race-{number}", "serial": number[:6]}
            self.values[name] = formats.get(name.split("-")[0], number)

    def fill(self, text: str, escape: Callable[[str], str] = str) -> str:
        for name, value in self.values.copy().items():
            text = text.replace("{{" + name + "}}", escape(value))
        return text

    def send(self, step: dict[str, Any], delay: float = 0) -> tuple[str, str]:
        """Returns the status with the start of any redirect, and the body."""
        method, path = self.fill(step["send"], lambda it: quote(it, safe="")).split(" ", 1)
        headers = {name: self.fill(text) for name, text in step.get("headers", {}).items()}
        jar = self.cookies.setdefault(step["user"], {})
        cookies = [f"{name}={value}" for name, value in jar.items() if value]
        headers["Cookie"] = "; ".join(filter(None, [*cookies, headers.get("Cookie")]))

        kind = headers.get("Content-Type", "")
        escape = in_json if "json" in kind else quote_plus if "urlencoded" in kind else str
        body = self.fill(step.get("body", ""), escape).encode()

        url = urlsplit(self.values[step["to"]])
        connect = HTTPSConnection if url.scheme == "https" else HTTPConnection
        server = connect(url.netloc, timeout=60)
        time.sleep(delay)
        server.request(method, url.path + path, body, headers)
        response = server.getresponse()
        text = response.read().decode(errors="replace")
        head = "".join(f"{name}: {value}\n" for name, value in response.getheaders())
        server.close()

        jar.update(re.findall(r"(?im)^set-cookie: ([^=]+)=([^;\n]*)", head))
        for name, (source, pattern) in step.get("capture", {}).items():
            pattern = self.fill(pattern, re.escape)
            if source == "json":
                found = [it for key, it in flatten(text).items() if re.fullmatch(pattern, key)]
            else:
                found = re.findall(pattern, text if source == "body" else head)
            if found:
                self.values[name] = str(found[0])

        location = urlsplit(response.getheader("Location", "")).path
        return f"{response.status} {re.split('[^/]*[0-9]', location)[0]}".strip(), text


def in_json(text: str) -> str:
    return json.dumps(text)[1:-1]


def flatten(text: str) -> Outcome:
    """The values in a JSON document, by their paths."""
    try:
        pending, values = [("", json.loads(text))], {}
    except ValueError:
        return {}
    for path, value in pending:
        if isinstance(value, dict | list):
            items = value.items() if isinstance(value, dict) else enumerate(value)
            pending += [(f"{path}.{key}".lstrip("."), item) for key, item in items]
            values.update({f"{path}.length": len(value)} if isinstance(value, list) else {})
        else:
            values[path] = value
    return values


def run(command: str, *words: str) -> str:
    return subprocess.check_output([*shlex.split(command), *words], text=True)


def attempt(options: argparse.Namespace, order: int = 0, delay: float = 0) -> Outcome:
    """Sends the pair in this order (1 or -1), or else at once."""
    if options.reset:
        run(options.reset)
    users = Users(options.url)
    for step in RACE["before"]:
        time.sleep(step.get("pause", 0))
        status, _ = users.send(step)
        if status >= "400" and not step.get("is_rejected"):
            raise OSError(f"{step['send']} got {status} before the race")
    for statement in RACE["prepare"]:
        run(options.sql, statement)
    time.sleep(max(step.get("pause", 0) for step in RACE["at_once"]))

    queries = RACE["queries"] if options.sql else []
    before = {query: float(run(options.sql, query)) for query in queries}
    if order:
        replies = [users.send(step) for step in RACE["at_once"][::order]]
    else:
        with ThreadPoolExecutor() as pool:
            replies = list(pool.map(users.send, RACE["at_once"], [0, delay]))
    time.sleep(RACE["wait"])

    outcome: Outcome = {"responses": " and ".join(sorted(status for status, _ in replies))}
    for query, old in before.items():
        outcome[f"change of {query}"] = round(float(run(options.sql, query)) - old, 6)
    for step in RACE["after"]:
        name = f"{step['user']}'s {step['send']}"
        outcome[f"{name} HTTP"], text = users.send(step)
        outcome.update({f"{name} {path}": value for path, value in flatten(text).items()})
    return outcome


def symptom(outcome: Outcome, keys: list[str], serial: list[Outcome]) -> str:
    """How an attempt differs from both orders. A service may turn one of the requests away."""
    unusual = [key for key in keys if outcome.get(key) != serial[0][key]]
    is_usual_reply = any(outcome["responses"] == it["responses"] for it in serial)

    if RACE["error"]:
        unusual = [key for key in unusual if re.search(RACE["error"], str(outcome.get(key)))]
    elif not is_usual_reply and re.search("and (4|503)", outcome["responses"]):
        return ""

    if all(outcome.get(key) == serial[1].get(key) for key in unusual):
        return ""
    return ", ".join(
        f"{key}: {outcome.get(key)} instead of {serial[0][key]}" for key in unusual[:3]
    )


def main() -> int:
    parser = argparse.ArgumentParser(description=RACE["finding"].replace("%", "%%"))
    parser.add_argument("url", nargs=len(RACE["services"]), help=" and ".join(RACE["services"]))
    parser.add_argument("--attempts", type=int, default=40)
    parser.add_argument("--sql", required=RACE["needs_sql"], help="such as 'psql -At URL -c'")
    parser.add_argument("--reset", required=RACE["needs_reset"], help="restores the test data")
    options = parser.parse_args()
    if missing := [name for name in RACE["variables"] if name not in os.environ]:
        parser.error(f"set these environment variables: {' '.join(missing)}")

    early = [attempt(options, order) for order in (1, -1)]
    overlaps = [attempt(options, delay=DELAYS[it % 4]) for it in range(options.attempts)]
    late = [attempt(options, order) for order in (1, -1)]

    # Whatever differs between two runs in the same order, such as an ID or a time, is left out.
    watched = "change of" if options.sql and RACE["queries"] else RACE["watch"]
    keys = [key for key in early[0] if re.match(watched, key)]
    keys = [key for key in keys if [it.get(key) for it in early] == [it.get(key) for it in late]]
    if not keys or any(it["responses"] >= "400" for it in early + late):
        raise OSError("even in sequence, the results vary or both requests fail; try --reset")

    symptoms = Counter(filter(None, [symptom(it, keys, early) for it in overlaps]))
    for text, count in symptoms.most_common(3):
        print(f"{count:3} x {text}")
    print(f"The race showed in {symptoms.total()} of {options.attempts} attempts.")
    return 1 if symptoms else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (OSError, ValueError, HTTPException, subprocess.CalledProcessError) as error:
        print(f"inconclusive: {error}", file=sys.stderr)
        sys.exit(2)
