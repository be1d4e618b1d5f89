"""Runs the test without and with its faults, and prints the verdict."""

from __future__ import annotations

import argparse
import asyncio
import os
import signal
import sys
import tempfile
import time
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from pathlib import Path

from .checks import check_with_retries
from .clients import Clients
from .faults import Injector, MissedCall
from .network import Network
from .plan import CannotRun, Fault, Test
from .programs import Programs
from .waiting import START_SECONDS, wait_until

NOT_REPRODUCED, REPRODUCED, INCONCLUSIVE, COULD_NOT_RUN = 0, 10, 11, 125
ATTEMPTS = 4
# A busy disk would stall the servers, like a fault that nobody has injected.
IN_MEMORY = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None


class Result(Enum):
    PASSED = auto()
    FAILED = auto()
    # A fault waited for a call that never came.
    NOT_TESTED = auto()


@dataclass
class Attempt:
    test: Test
    faults: list[Fault]
    skipped_calls: int = 0
    request_limits: dict[str, int] = field(default_factory=dict)
    env: dict[str, str] = field(default_factory=dict)


def main(test: Test) -> None:
    parser = argparse.ArgumentParser(
        epilog=f"The exit code is {REPRODUCED} if the failure was reproduced, {NOT_REPRODUCED} "
        f"if not, {INCONCLUSIVE} if a control experiment was not tested, and {COULD_NOT_RUN} if "
        "the test could not run."
    )
    parser.add_argument("--verbose", action="store_true", help="show the programs' output")
    parser.add_argument("--wait", type=float, default=60, help="the seconds allowed for recovery")
    options = parser.parse_args()

    # The commands are relative to the directory with system.toml.
    os.chdir(Path(__file__).resolve().parents[2])
    signal.signal(signal.SIGTERM, lambda *_: signal.raise_signal(signal.SIGINT))
    try:
        status, verdict = asyncio.run(reproduce(test, options))
    except CannotRun as error:
        status, verdict = COULD_NOT_RUN, f"Could not run: {error}. Try --verbose."
    except KeyboardInterrupt:
        status, verdict = COULD_NOT_RUN, "Interrupted."

    print(verdict)
    sys.exit(status)


async def reproduce(test: Test, options: argparse.Namespace) -> tuple[int, str]:
    fault_free = Attempt(test, faults=[])
    if test.faults and await report("Without faults", fault_free, options) is Result.FAILED:
        return NOT_REPRODUCED, "Not reproduced: the test also fails without the faults."

    # Real timing differs from run to run, so each attempt aims at a later call.
    attempts = [Attempt(test, test.faults, skipped_calls) for skipped_calls in range(ATTEMPTS)]
    if test.request_limits:
        attempts = [replace(attempts[0], request_limits=test.request_limits), *attempts[:-1]]

    for number, attempt in enumerate(attempts, 1):
        if await report(f"Attempt {number}", attempt, options) is Result.FAILED:
            break
    else:
        return NOT_REPRODUCED, f"Not reproduced in {ATTEMPTS} attempts."

    controls = {}
    if attempt.faults and attempt.request_limits:
        controls["The same requests without faults"] = replace(attempt, faults=[])
    if test.has_workaround:
        controls["With WORKAROUND=1"] = replace(attempt, env={"WORKAROUND": "1"})

    results = [await report(title, control, options) for title, control in controls.items()]
    if Result.FAILED in results:
        return NOT_REPRODUCED, "Not reproduced: a run that should pass fails too."
    if Result.NOT_TESTED in results:
        return INCONCLUSIVE, "Inconclusive: the test failed, but a control was not tested."
    return REPRODUCED, "Reproduced."


async def report(title: str, attempt: Attempt, options: argparse.Namespace) -> Result:
    """Runs the test on fresh servers, and prints the result."""
    with tempfile.TemporaryDirectory(dir=IN_MEMORY) as directory:
        os.chmod(directory, 0o711)
        programs = Programs(attempt.test, attempt.env, directory, options.verbose)
        network = Network(programs)

        try:
            problem = await run(attempt, Injector(programs, network), options.wait)
        except MissedCall as error:
            print(f"{title}: not tested, because {error}", flush=True)
            return Result.NOT_TESTED
        finally:
            for connection in network.connections:
                connection.cut()
            await programs.stop()

    print(f"{title}: {problem or 'passed'}", flush=True)
    return Result.PASSED if problem is None else Result.FAILED


async def run(attempt: Attempt, injector: Injector, wait: float) -> str | None:
    """Returns what went wrong, if anything did."""
    programs, test, faults = injector.programs, attempt.test, attempt.faults
    await programs.start_machines()
    clients = Clients(programs, attempt.request_limits)
    await injector.inject(faults, attempt.skipped_calls)

    faults_ended = time.monotonic()
    await asyncio.sleep(1 if faults else 3)
    if not faults and not await wait_until(lambda: bool(clients.succeeded(0)), START_SECONDS):
        raise CannotRun("the clients reported no successful operation")

    def stuck() -> list[str]:
        functions = {operation.function for operation in clients.history}
        return sorted(functions - clients.succeeded(faults_ended))

    await wait_until(lambda: not stuck(), wait if test.must_recover else 10)
    if test.must_recover and stuck():
        return f"no {stuck()[0]} succeeded in the {wait:g} s after the faults had ended"

    clients.stop()
    await asyncio.sleep(1)
    for name, check in test.checks.items():
        if problem := await check_with_retries(check, programs, clients, wait):
            return f"the check {name} failed: {problem}"
    return None
