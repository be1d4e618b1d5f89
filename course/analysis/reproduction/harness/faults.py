"""Injects faults, with signals and through the proxy."""

from __future__ import annotations

import asyncio
import itertools
import math
import re
import signal
import time
from collections.abc import Iterable
from dataclasses import dataclass, field

from .network import Connection, Network
from .plan import Call, Fault
from .programs import Instance, Programs
from .waiting import START_SECONDS, later, wait_until


class MissedCall(Exception):
    """The call that should have triggered a fault was never made."""


@dataclass
class Trigger:
    """A fault that is waiting for its call."""

    fault: Fault
    call: Call
    remaining: int
    fired: asyncio.Event = field(default_factory=asyncio.Event)

    def matches(self, connection: Connection, request: bytes) -> bool:
        programs = (connection.caller.program, connection.callee.program)
        return (
            programs == (self.call.caller, self.call.callee)
            and has_words(request, self.call.words)
            and has_words(connection.sent, self.call.preceded_by)
        )


class Injector:
    def __init__(self, programs: Programs, network: Network) -> None:
        self.programs, self.network = programs, network
        self.triggers: list[Trigger] = []
        self.awaiting_response: dict[Connection, Trigger] = {}
        self.faults_end = 0.0
        network.intercept = self.intercept

    async def inject(self, faults: list[Fault], skipped_calls: int) -> None:
        """Returns once all the faults have ended."""
        waiting: list[asyncio.Task[None]] = []
        for fault in faults:
            if fault.after != "start":
                await asyncio.gather(*waiting)
            if fault.after == "recovery":
                await asyncio.sleep(self.faults_end + 1 - time.monotonic())
            waiting.append(asyncio.create_task(self.trigger(fault, skipped_calls)))

        await asyncio.gather(*waiting)
        await asyncio.sleep(self.faults_end - time.monotonic())

    async def trigger(self, fault: Fault, skipped_calls: int) -> None:
        """Returns once the fault has started."""
        call = fault.request or fault.response
        if call is None:
            await asyncio.sleep(fault.at)
            self.hit(fault, self.programs.named(fault.machines))
            return

        trigger = Trigger(fault, call, call.nth + skipped_calls)
        self.triggers.append(trigger)
        outage = max(0, self.faults_end - time.monotonic())
        if not await wait_until(trigger.fired.is_set, outage + START_SECONDS):
            raise MissedCall(f"the proxy never saw {call.caller} send {' '.join(call.words)}")

    async def intercept(self, connection: Connection, message: bytes, is_request: bool) -> bytes:
        fault = self.due(connection, message, is_request)
        return await self.hit_call(fault, connection, message, is_request) if fault else message

    def due(self, connection: Connection, message: bytes, is_request: bool) -> Fault | None:
        """Counts a message, and returns the fault that it triggers."""
        if is_request:
            connection.sent = (connection.sent + message)[-len(message) - 512 :]
            matching = [one for one in self.triggers if one.matches(connection, message)]
            for one in matching:
                one.remaining -= 1

            trigger = next((one for one in matching if one.remaining <= 0), None)
            if trigger and trigger.fault.response:
                self.awaiting_response[connection] = trigger
                return None
        else:
            trigger = self.awaiting_response.pop(connection, None)

        if trigger is None or trigger.fired.is_set():
            return None
        self.triggers.remove(trigger)
        self.faults_end = max(self.faults_end, time.monotonic() + trigger.fault.seconds)
        trigger.fired.set()
        return trigger.fault

    async def hit_call(
        self, fault: Fault, connection: Connection, message: bytes, is_request: bool
    ) -> bytes:
        """Starts a fault at a message, and returns what is left of that message."""
        caller, callee = connection.caller, connection.callee
        if fault.target != "link":
            victims = {"caller": [caller], "callee": [callee]}
            self.hit(fault, victims.get(fault.target) or self.programs.named(fault.machines))
            is_unsent = is_request and fault.target == "caller" and fault.kind != "pause"
            return b"" if is_unsent else message

        if fault.kind == "delay":
            await asyncio.sleep(fault.seconds)
        elif fault.kind == "partition":
            self.network.impair({(caller, callee), (callee, caller)}, math.inf, fault.seconds)
        elif fault.kind == "truncated-response":
            later(0.01, connection.cut)
            return message[: len(message) // 2]
        else:
            connection.is_silent = True
            later(fault.seconds, connection.writers[1].close if fault.forever else connection.cut)
        return message

    def hit(self, fault: Fault, victims: list[Instance]) -> None:
        self.faults_end = max(self.faults_end, time.monotonic() + fault.seconds)
        if fault.between:
            self.hit_links(fault)
        elif fault.kind == "restart":
            self.programs.spawn(self.restart(victims))
        else:
            for victim in victims:
                self.programs.spawn(self.freeze_or_kill(victim, fault))

    async def freeze_or_kill(self, victim: Instance, fault: Fault) -> None:
        # A power cut is only a kill here, because the operating system keeps unsynced writes.
        victim.is_paused, victim.is_down = fault.kind == "pause", fault.kind != "pause"
        victim.signal(signal.SIGSTOP if victim.is_paused else signal.SIGKILL)
        await asyncio.sleep(fault.seconds)
        victim.signal(signal.SIGCONT)
        victim.is_paused = victim.is_down = False

    async def restart(self, victims: list[Instance]) -> None:
        for victim in victims:
            self.faults_end = max(self.faults_end, time.monotonic() + 2)
            victim.signal(signal.SIGTERM)
            await asyncio.sleep(1)

    def hit_links(self, fault: Fault) -> None:
        senders, receivers = (self.programs.named(names) for names in fault.between)
        receivers = receivers or [
            other
            for other in self.programs.machines + self.programs.clients
            if other not in senders and fault.kind in other.settings.get("survives", [fault.kind])
        ]
        links = set(itertools.product(senders, receivers))

        if fault.kind == "idle-close":
            on_link = [one for one in self.network.connections if (one.caller, one.callee) in links]
            for oldest in sorted(on_link, key=lambda one: one.last_used)[:1]:
                oldest.cut()
            return

        if fault.both_ways:
            links |= set(itertools.product(receivers, senders))
        self.network.impair(
            links, fault.seconds / 8 if fault.kind == "delay" else math.inf, fault.seconds
        )


def has_words(message: bytes, words: Iterable[str]) -> bool:
    patterns = (rb"(?<![a-z])" + re.escape(word.encode()) for word in words)
    return all(re.search(pattern, message, re.IGNORECASE) for pattern in patterns)
