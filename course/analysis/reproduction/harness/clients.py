"""Runs the clients, and records their operations."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import json
import math
import signal
import subprocess
import time
import uuid
from dataclasses import dataclass, field
from typing import Any

from .plan import Table
from .programs import HOST, Instance, Programs
from .waiting import seconds_in


@dataclass
class Operation:
    function: str
    key: Any
    value: Any
    start: float = field(default_factory=time.monotonic)
    end: float = math.inf
    # "ok", "fail", or "info" if it may have taken effect.
    outcome: str = "info"


class Clients:
    def __init__(self, programs: Programs, request_limits: dict[str, int]) -> None:
        self.request_limits = request_limits
        self.history: list[Operation] = []
        self.output = b""
        self.running = {one: programs.spawn(self.run_client(one)) for one in programs.clients}

    def stop(self) -> None:
        for client, task in self.running.items():
            task.cancel()
            client.signal(signal.SIGKILL)

    def succeeded(self, since: float) -> set[str]:
        return {one.function for one in self.history if one.outcome == "ok" and one.start >= since}

    async def run_client(self, client: Instance) -> None:
        if "requests" not in client.settings:
            await self.read_operations(client)
            while client.settings.get("repeat"):
                await asyncio.sleep(0.05)
                await self.read_operations(client)
            return

        remaining = self.request_limits.get(client.name, math.inf)
        for number in itertools.count(1):
            ids = {"unique": f"{client.name}-{number}", "uuid": str(uuid.uuid4())}
            for request in client.settings["requests"]:
                if remaining == 0:
                    return
                remaining -= 1
                await self.send(client, {**client.settings, **request}, ids)
                await asyncio.sleep(0.03)

    async def read_operations(self, client: Instance) -> None:
        """Runs a client that prints a line of JSON before and after each operation."""
        client.settings.setdefault("env", {}).setdefault("PYTHONUNBUFFERED", "1")
        process = await client.start(stdout=subprocess.PIPE)
        assert process.stdout
        pending: dict[Any, Operation] = {}

        async for line in process.stdout:
            self.output += line
            with contextlib.suppress(ValueError, KeyError, TypeError):
                event = json.loads(line)
                kind, thread, value = event["type"], event.get("process"), event.get("value")
                if kind == "invoke":
                    pending[thread] = Operation(event["f"], event.get("key"), value)
                    self.history.append(pending[thread])
                elif kind != "info":
                    operation = pending.pop(thread)
                    operation.outcome, operation.end = kind, time.monotonic()
                    operation.value = value if operation.value is None else operation.value

    async def send(self, client: Instance, request: Table, ids: dict[str, str]) -> None:
        method = next(key for key in ("get", "post", "put", "patch", "delete") if key in request)
        name = request.get("name", f"{method.upper()} {request[method]}")
        operation = Operation(name, None, ids["unique" if "{unique}" in repr(request) else "uuid"])
        self.history.append(operation)

        body = json.dumps(request["json"], indent=1) if "json" in request else request.get("body")
        content = client.expand(body or "", **ids).encode()
        address, _, path = client.expand(request[method], **ids).split("//")[1].partition("/")
        headers = {"Host": address, "Content-Length": len(content), "Connection": "close"}
        headers["Content-Type"] = "application/json" if "json" in request else "text/plain"
        lines = [f"{method.upper()} /{path} HTTP/1.1", *(f"{k}: {v}" for k, v in headers.items())]
        message = "\r\n".join([*lines, "", ""]).encode() + content

        for attempt in range(1 + request.get("retries", 2)):
            timeout = seconds_in(request.get("timeout", "2s"))
            status = await http_status(int(address.split(":")[1]), message, timeout)
            if status < 500 and status not in (408, 429):
                rejected = "fail" if attempt == 0 else "info"
                operation.outcome = "ok" if status < 400 else rejected
                return
            await asyncio.sleep(seconds_in(request.get("backoff", "100ms")))


async def http_status(port: int, request: bytes, timeout: float) -> int:
    """Sends a request, and treats a timeout or a broken connection as a 503."""
    reader, writer = await asyncio.open_connection(HOST, port)
    try:
        writer.write(request)
        return int((await asyncio.wait_for(reader.readline(), timeout)).split()[1])
    except (OSError, IndexError, ValueError, asyncio.TimeoutError):  # noqa: UP041 (Python 3.9)
        return 503
    finally:
        writer.close()
