"""Runs a command, checks that it did its job, and returns what it cost."""

import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
MAXRSS_PER_MB = 1 << 20 if sys.platform == "darwin" else 1 << 10
POLL_S = 0.005
READY_MAX_S = 300
# Only the ends of an output are read, because a child's peak memory starts at this script's.
OUTPUT_END_BYTES = 1 << 16


class Failure(Exception):
    """A command did not do its job, so its time means nothing."""


@dataclass(frozen=True)
class Cost:
    wall_s: float
    cpu_s: float
    peak_mb: float


class Process:
    """A running command. Its output goes to a file, so that it never waits for a reader."""

    def __init__(self, words: list[str], stdin: int) -> None:
        self.words = words
        self.file = tempfile.TemporaryFile()
        self.started = time.monotonic()
        self.child = subprocess.Popen(words, stdin=stdin, stdout=self.file, stderr=self.file)
        self.ready_s: float | None = None
        self.cost: Cost | None = None

    def output(self) -> str:
        descriptor = self.file.fileno()
        end = max(OUTPUT_END_BYTES, os.fstat(descriptor).st_size - OUTPUT_END_BYTES)
        ends = (os.pread(descriptor, OUTPUT_END_BYTES, offset) for offset in (0, end))
        return b"".join(ends).decode(errors="replace")

    def failure(self, why: str) -> Failure:
        return Failure(f"{shlex.join(self.words)} {why}:\n{self.output()[-2000:]}")

    def reap(self, options: int = 0) -> Cost | None:
        if self.cost is None:
            pid, status, usage = os.wait4(self.child.pid, options)
            if pid != 0:
                self.child.returncode = os.waitstatus_to_exitcode(status)
                wall_s = self.ready_s or time.monotonic() - self.started
                cpu_s = usage.ru_utime + usage.ru_stime
                self.cost = Cost(wall_s, cpu_s, usage.ru_maxrss / MAXRSS_PER_MB)
        return self.cost

    def wait_for(self, pattern: str) -> re.Match[str]:
        while not (found := re.search(pattern, self.output())):
            if self.reap(os.WNOHANG) or time.monotonic() - self.started > READY_MAX_S:
                raise self.failure(f"never printed {pattern!r}")
            time.sleep(POLL_S)
        return found

    def stop(self) -> Cost:
        """Presses Ctrl-C. The wall time ends here, but the CPU time includes the shutdown."""
        if self.cost is None:
            self.ready_s = time.monotonic() - self.started
            os.kill(self.child.pid, signal.SIGINT)
        return self.finish()

    def finish(self) -> Cost:
        cost = self.reap()
        assert cost is not None
        return cost


@dataclass(frozen=True)
class Program:
    path: Path
    shared: Path
    """A directory for the inputs that several rows use."""

    def run(self, arguments: str, prints: str = "", status: int = 0, stdin: str = "") -> Cost:
        with open(stdin or os.devnull) as file:
            process = Process([str(self.path), *shlex.split(arguments)], file.fileno())
        cost = process.finish()
        if process.child.returncode != status:
            raise process.failure(f"exited with {process.child.returncode}")
        if not re.search(prints, process.output()):
            raise process.failure(f"did not print {prints!r}")
        return cost

    def write(self, arguments: str, file: str, status: int = 0) -> Cost:
        """Runs a command whose job is to write a file."""
        path = Path(file)
        path.unlink(missing_ok=True)
        cost = self.run(arguments, status=status)
        if not path.exists() or path.stat().st_size == 0:
            raise Failure(f"{arguments} did not write {file}")
        return cost

    @contextmanager
    def start(self, arguments: str) -> Iterator[Process]:
        process = Process([str(self.path), *shlex.split(arguments)], subprocess.PIPE)
        try:
            yield process
        finally:
            process.stop()


Use = Callable[[], Cost]
Prepare = Callable[[Program, int], Use]


@dataclass(frozen=True)
class Row:
    name: str
    small_input: str
    prepare: Prepare
    """Writes the input for a scale into the current directory, and returns what is timed."""
    scales: bool = True


def fixed(name: str, arguments: str, prints: str, status: int = 0) -> Row:
    """A command without an input that could grow."""

    def prepare(program: Program, _scale: int) -> Use:
        return lambda: program.run(arguments, prints, status)

    return Row(name, f"`{arguments}`", prepare, scales=False)


def scaled(name: str, arguments: str, prints: str, status: int = 0) -> Row:
    """A command whose input is in its arguments. Each number in braces grows with the scale."""

    def at(scale: int) -> str:
        return re.sub(r"\{(\d+)\}", lambda number: str(int(number[1]) * scale), arguments)

    def prepare(program: Program, scale: int) -> Use:
        return lambda: program.run(at(scale), prints, status)

    shown = at(1).replace(f"{ROOT}/", "")
    return Row(name, f"`{shown}`", prepare)
