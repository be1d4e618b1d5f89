"""Shared code for the customer scripts, which send concurrent requests to two shop instances.

A script's arguments are a seed and the instances' URLs.
"""

import json
import os
import random
import socket
import subprocess
import sys
import time
from collections.abc import Callable

# In the scripted run, the customer follows a fixed script, and splitbrain injects no faults.
IS_SCRIPTED = "SCRIPTED" in os.environ
TIMEOUT_SECONDS = 4.0 if IS_SCRIPTED else 1.0
# After this time, the customer slows down to limit the number of requests during a long fault.
BUSY_SECONDS = 2.5

rng = random.Random(sys.argv[1])
addresses = [url.removeprefix("http://") for url in sys.argv[2:]]
idle: list[list[socket.socket]] = [[] for _ in addresses]
begin = time.monotonic()


class Request:
    """One attempt. `status` is 0 until there is a response."""

    def __init__(self, line: str, name: str, body: object = None, key: str = "") -> None:
        self.line, self.name, self.body, self.key = line, name, body, key
        self.status = 0
        self.response: dict[str, object] = {}

    def send(self, instance: int) -> socket.socket:
        content = "" if self.body is None else json.dumps(self.body)
        head = [f"{self.line} HTTP/1.1", f"Host: {addresses[instance]}"]
        head += ["Content-Type: application/json", f"Content-Length: {len(content)}"]
        head += [f"Idempotency-Key: {self.key}"] if self.key else []
        connection = connect(instance)
        connection.sendall("\r\n".join([*head, "", content]).encode())
        return connection

    def receive(self, connection: socket.socket, deadline: float) -> None:
        received = b""
        while True:
            connection.settimeout(max(deadline - time.monotonic(), 0.001))
            if not (chunk := connection.recv(4096)):
                raise ConnectionError
            received += chunk
            head, complete, body = received.partition(b"\r\n\r\n")
            length = head.lower().partition(b"content-length:")[2].split()[:1] or [b"0"]
            if complete and len(body) >= int(length[0]):
                self.status = int(head.split()[1])
                self.response = json.loads(body) if body.startswith(b"{") else {}
                return


def connect(instance: int) -> socket.socket:
    if idle[instance]:
        return idle[instance].pop()
    host, port = addresses[instance].rsplit(":", 1)
    connection = socket.socket()
    connection.settimeout(TIMEOUT_SECONDS)
    connection.connect((host, int(port)))
    return connection


def together(
    function: str,
    requests: list[Request],
    rejection: int = 0,
    first: int = -1,
    between: Callable[[], object] = lambda: None,
) -> None:
    """Sends concurrent requests to alternating instances. Status `rejection` means no effect."""
    first = rng.randrange(len(addresses)) if first < 0 else first
    sent = []
    for process, request in enumerate(requests):
        if process > 0:
            between()
        instance, request.status = (first + process) % len(addresses), 0
        report("invoke", function, request, process)
        try:
            sent.append((request, instance, request.send(instance)))
        except OSError:
            pass
    deadline = time.monotonic() + TIMEOUT_SECONDS
    for request, instance, connection in sent:
        try:
            request.receive(connection, deadline)
            idle[instance].append(connection)
        except OSError:
            connection.close()
    for process, request in enumerate(requests):
        is_rejected = request.status == rejection != 0
        end = "ok" if request.status == 200 else "fail" if is_rejected else "info"
        report(end, function, request, process)


def report(kind: str, function: str, request: Request, process: int) -> None:
    if function:
        print(json.dumps({"type": kind, "f": function, "value": request.name, "process": process}))


def fail(check: str, message: str) -> None:
    """Fails the named check and exits, so that the failure timeline ends here too."""
    print(f"{check}: {message}")
    sys.exit()


def abort(check: str, message: str) -> None:
    """Fails the scripted run immediately, before any other check can report a side effect."""
    sys.exit(f"{check}: {message}")


def expect_no_errors(requests: list[Request]) -> None:
    for it in requests:
        if it.status >= 500:
            error = it.response.get("error", "no error message")
            abort("no-failure", f"the request for {it.name} failed with {it.status}: {error}")


def sql(url: str, statement: str) -> str:
    return subprocess.check_output(["psql", url, "-XAtc", statement], text=True).strip()


def redis(command: str) -> None:
    subprocess.check_output(["redis-cli", "-u", os.environ["REDIS_URL"], *command.split()])


def leave(seconds: float) -> None:
    """Waits without keeping connections open, because the server would time them out."""
    for connections in idle:
        while connections:
            connections.pop().close()
    time.sleep(seconds)


def rest(requests: list[Request]) -> None:
    """Waits before the next round. A customer whose requests failed comes back sooner."""
    is_served = any(0 < request.status < 500 for request in requests)
    elapsed = time.monotonic() - begin
    time.sleep(elapsed / 6 if elapsed > BUSY_SECONDS and is_served else 0.06)
