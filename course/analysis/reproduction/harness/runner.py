"""Runs the test without and with its faults, and prints the verdict."""

from __future__ import annotations

import argparse
import asyncio
import os
import signal
import sys
import tempfile
import time
from pathlib import Path

from .checks import check_with_retries
from .clients import Clients
from .faults import Injector
from .network import Network
from .plan import CannotRun, Fault, Test
from .programs import Programs
from .waiting import START_SECONDS, wait_until

NOT_REPRODUCED, REPRODUCED, COULD_NOT_RUN = 0, 10, 125
ATTEMPTS = 4
# A busy disk would stall the servers, like a fault that nobody has injected.
IN_MEMORY = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None


def main(test: Test) -> None:
    parser = argparse.ArgumentParser(
        epilog=f"The exit code is {REPRODUCED} if the failure was reproduced, {NOT_REPRODUCED} "
        f"if not, and {COULD_NOT_RUN} if the test could not run."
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
    async def attempt(title: str, faults: list[Fault], skipped: int = 0, **env: str) -> str | None:
        with tempfile.TemporaryDirectory(dir=IN_MEMORY) as directory:
            os.chmod(directory, 0o711)
            programs = Programs(test, env, directory, options.verbose)
            network = Network(programs)
            try:
                problem = await run(Injector(programs, network), faults, skipped, options.wait)
            finally:
                for connection in network.connections:
                    connection.cut()
                await programs.stop()

        print(f"{title}: {problem or 'passed'}", flush=True)
        return problem

    if test.faults and await attempt("Without faults", []):
        return NOT_REPRODUCED, "Not reproduced: the test also fails without the faults."

    # Real timing differs from run to run, so each attempt aims at a later call.
    for skipped in range(ATTEMPTS):
        if await attempt(f"Attempt {skipped + 1}", test.faults, skipped):
            break
    else:
        return NOT_REPRODUCED, f"Not reproduced in {ATTEMPTS} attempts."

    title = "With WORKAROUND=1"
    try:
        if test.has_workaround and await attempt(title, test.faults, skipped, WORKAROUND="1"):
            return NOT_REPRODUCED, "Not reproduced: the test also fails with the workaround."
    except CannotRun as error:
        # A workaround may avoid the very call that a fault is waiting for.
        print(f"{title}: not tested, because {error}")
    return REPRODUCED, "Reproduced."


async def run(injector: Injector, faults: list[Fault], skipped: int, wait: float) -> str | None:
    """Runs the test once, and returns what went wrong, if anything did."""
    programs, test = injector.programs, injector.programs.test
    await programs.start_machines()
    clients = Clients(programs)
    await injector.inject(faults, skipped)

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
