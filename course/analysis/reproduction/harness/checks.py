"""Decides whether a run broke the promise. Each function returns the problem, if any."""

from __future__ import annotations

import asyncio
import shlex
import time
from collections import Counter

from .clients import Clients, Operation
from .plan import CannotRun, Table
from .programs import Programs
from .waiting import seconds_in


async def check_with_retries(
    check: Table, programs: Programs, clients: Clients, wait: float
) -> str | None:
    """Retries a failing check, because a queue may take a while to redeliver a job."""
    if "model" in check:
        return register_problem(clients.history)

    wait = seconds_in(check["within"]) if "within" in check else wait
    deadline = time.monotonic() + wait
    while (problem := await check_once(check, programs, clients)) and time.monotonic() < deadline:
        await asyncio.sleep(1)
    return problem and f"{problem} (after waiting {wait:g} s)"


async def check_once(check: Table, programs: Programs, clients: Clients) -> str | None:
    command = check.get("run")
    if "sql" in check:
        database = check.get("on") or next(one.name for one in programs.machines if one.is_postgres)
        query = shlex.quote(check["sql"]).replace("{", "{{").replace("}", "}}")
        command = f"psql -XAt {{{database}}} -c {query}"

    status, output = await programs.run_command({"run": command}, clients.output)
    function = check.get("exactly-once") or check.get("at-least-once")
    if status in (126, 127) or status != 0 and (function or "sql" in check):
        raise CannotRun(f"this command failed: {command}")

    if function:
        operations = [one for one in clients.history if one.function == function]
        return once_problem(operations, Counter(output.splitlines()), "exactly-once" in check)
    if status != 0 or "sql" in check and output:
        return output.partition("\n")[0] or f"it exited with status {status}"
    return None


def once_problem(operations: list[Operation], effects: Counter[str], is_exact: bool) -> str | None:
    # A client may retry a request as a new operation with the same ID.
    outcomes_by_id: dict[str, set[str]] = {}
    for operation in operations:
        outcomes_by_id.setdefault(str(operation.value), set()).add(operation.outcome)

    for request_id, outcomes in outcomes_by_id.items():
        count = effects[request_id]
        if "ok" in outcomes and count == 0:
            return f"{request_id} was acknowledged, but never took effect"
        if outcomes == {"fail"} and count > 0:
            return f"{request_id} was rejected, but took effect"
        if is_exact and count > 1:
            return f"{request_id} took effect {count} times"
    return None


def register_problem(history: list[Operation]) -> str | None:
    """Finds reads of a value that was never written, or was overwritten. This misses other bugs."""
    writes = [one for one in history if one.function == "write" and one.outcome != "fail"]
    for read in (one for one in history if one.function == "read" and one.outcome == "ok"):
        to_key = [write for write in writes if write.key == read.key]
        sources = [write.end for write in to_key if write.value == read.value]
        if not sources and read.value is not None:
            return f"a read of {read.key} returned {read.value!r}, which nobody wrote there"

        written = max(sources, default=0)
        if any(written < write.start and write.end < read.start for write in to_key):
            return f"a read of {read.key} returned {read.value!r}, which had been overwritten"
    return None
