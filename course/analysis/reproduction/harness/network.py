"""A TCP proxy on 127.0.0.1 between each program and the servers that it calls."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import math
import socket
import time
from collections.abc import Awaitable, Callable

from .programs import HOST, Instance, Programs
from .waiting import later, wait_until


class Connection:
    """A connection through the proxy."""

    def __init__(self, caller: Instance, callee: Instance, *writers: asyncio.StreamWriter) -> None:
        self.caller, self.callee, self.writers = caller, callee, writers
        self.is_silent = False
        # The latest request, and a little of what came before it.
        self.sent = b""
        self.last_used = time.monotonic()

    def cut(self) -> None:
        for writer in self.writers:
            writer.transport.abort()


class Network:
    # Gets each message and whether it is a request, and returns what to forward.
    intercept: Callable[[Connection, bytes, bool], Awaitable[bytes]]

    def __init__(self, programs: Programs) -> None:
        self.programs = programs
        self.listeners: dict[tuple[Instance, str], socket.socket] = {}
        self.connections: set[Connection] = set()
        self.turn = itertools.count()
        # Sets of (sender, receiver) with their extra latency, which is infinite in a partition.
        self.impairments: list[tuple[set[tuple[Instance, Instance]], float]] = []
        programs.proxy_port = self.proxy_port

    def proxy_port(self, caller: Instance, server: str) -> int:
        """Each caller has its own port for each server, so that a fault can hit a single link."""
        if (caller, server) not in self.listeners:
            listener = self.listeners[caller, server] = socket.create_server((HOST, 0))
            self.programs.spawn(self.listen(listener, caller, server))
        return int(self.listeners[caller, server].getsockname()[1])

    async def listen(self, listener: socket.socket, caller: Instance, server: str) -> None:
        def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            self.programs.spawn(self.proxy(caller, server, reader, writer))

        with contextlib.closing(await asyncio.start_server(accept, sock=listener)):
            await asyncio.Event().wait()

    async def proxy(
        self,
        caller: Instance,
        server: str,
        requests: asyncio.StreamReader,
        to_caller: asyncio.StreamWriter,
    ) -> None:
        instances = self.programs.named([server])
        healthy = [one for one in instances if not one.is_down and not one.is_paused] or instances
        callee = healthy[next(self.turn) % len(healthy)]
        try:
            responses, to_callee = await asyncio.open_connection(HOST, callee.port)
        except OSError:
            to_caller.transport.abort()
            return

        connection = Connection(caller, callee, to_caller, to_callee)
        self.connections.add(connection)
        await asyncio.gather(
            self.forward(connection, requests, to_callee, is_request=True),
            self.forward(connection, responses, to_caller, is_request=False),
        )
        self.connections.discard(connection)

    async def forward(
        self,
        connection: Connection,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
        is_request: bool,
    ) -> None:
        link = (connection.caller, connection.callee)
        link = link if is_request else (link[1], link[0])

        with contextlib.suppress(OSError):
            while message := await reader.read(1 << 16):
                connection.last_used = time.monotonic()
                message = await self.intercept(connection, message, is_request)

                await wait_until(lambda: self.latency(link) < math.inf)
                await asyncio.sleep(self.latency(link))
                if not connection.is_silent and not writer.is_closing():
                    writer.write(message)

        if not connection.is_silent:
            writer.close()

    def latency(self, link: tuple[Instance, Instance]) -> float:
        if link[0].is_paused or link[1].is_paused:
            return math.inf
        return sum(latency for links, latency in self.impairments if link in links)

    def impair(self, links: set[tuple[Instance, Instance]], latency: float, seconds: float) -> None:
        self.impairments.append((links, latency))
        later(seconds, lambda: self.impairments.remove((links, latency)))
