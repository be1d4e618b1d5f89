"""Shared code for the scripts that simulate customers during an incident and audit the shop.

A script's arguments are a seed and the shop's URLs. It reports to the grader by printing lines.
"""

import json
import os
import random
import socket
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

SCENARIO = os.environ.get("SCENARIO", "incident")
WITHOUT = os.environ.get("WITHOUT", "").split()
TIMEOUT_SECONDS = 4.0

Json = dict[str, Any]

rng = random.Random(sys.argv[1])
started = time.monotonic()
threads: list[threading.Thread] = []


def now() -> float:
    return time.monotonic() - started


def sleep_until(seconds: float) -> None:
    time.sleep(max(seconds - now(), 0))


def spawn(work: Callable[..., object], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=work, args=arguments, daemon=True)
    thread.start()
    threads.append(thread)
    return thread


def join_all() -> None:
    while threads:
        threads.pop().join()


def request(line: str, body: Json | None = None, url: str = "") -> tuple[int, Json]:
    """Sends a request such as "GET /orders/1". The status is 0 if there was no response."""
    host, port = (url or rng.choice(sys.argv[2:])).removeprefix("http://").rsplit(":", 1)
    try:
        with socket.socket() as connection:
            connection.settimeout(TIMEOUT_SECONDS)
            connection.connect((host, int(port)))
            send(connection, f"{line} HTTP/1.1\r\nHost: {host}", body)
            first_line, _, response = receive(connection)
            return int(first_line[1]), response
    except OSError:
        return 0, {}


def send(connection: socket.socket, head: str, body: Json | None) -> None:
    content = "" if body is None else json.dumps(body, separators=(",", ":"))
    headers = f"Content-Type: application/json\r\nContent-Length: {len(content)}"
    connection.sendall(f"{head}\r\nConnection: close\r\n{headers}\r\n\r\n{content}".encode())


def receive(connection: socket.socket) -> tuple[list[str], dict[str, str], Json]:
    """Reads an HTTP message, and returns the words of its first line, its headers and its body."""
    with connection.makefile("rb") as stream:
        if not (first_line := stream.readline().decode().split()):
            raise ConnectionError
        headers = {}
        while line := stream.readline().decode().strip():
            name, _, value = line.partition(":")
            headers[name.lower()] = value.strip()
        try:
            body = json.loads(stream.read(int(headers.get("content-length", 0))))
        except ValueError:
            body = {}
        return first_line, headers, body if isinstance(body, dict) else {}


def describe(status: int) -> str:
    return f"returned {status}" if status else "got no response"


def query(statement: str) -> dict[str, str]:
    """Maps the first column to the second. The result is empty if the statement fails."""
    import subprocess  # Most scripts never need it, and imports are slow in simulation.

    command = ["psql", os.environ["ADMIN_URL"], "-XAtqc", statement]
    rows = subprocess.run(command, capture_output=True, text=True, check=False).stdout
    return dict(row.partition("|")[::2] for row in rows.splitlines())


def log(line: str) -> None:
    # Use a single write, so that output from different threads is not interleaved.
    os.write(1, f"{line}\n".encode())


def alert(check: str, message: str) -> None:
    log(f"{check}: {message}")


def measure(limit: str, value: float) -> None:
    log(f"measured {limit} {value:.1f}")


def finish() -> None:
    join_all()
    log("finished")


def exit_on_error(error: threading.ExceptHookArgs) -> None:
    """An audit that crashes must not count as one that passed."""
    log(f"the test script failed: {error.exc_value!r}")
    os._exit(1)


threading.excepthook = exit_on_error
