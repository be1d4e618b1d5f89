"""Times Frontrun and splitbrain's race trials on demos/races, before and after its fix.

Usage: main.py SPLITBRAIN, in a virtual environment that has Frontrun
"""

import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from servers import postgres

HERE = Path(__file__).resolve().parent
SHOP = HERE.parents[2] / "demos/races"
UNLOCKED_READ = "select status from carts where id = %s"
ROUNDS = 5
TIMEOUT_SECONDS = 300


@dataclass
class Tool:
    name: str
    command: list[str]
    # What its output must contain, so that a crash is not mistaken for a finding.
    finding: str
    success: str


def copy_shop(directory: Path, is_fixed: bool) -> None:
    shutil.copytree(SHOP, directory, ignore=shutil.ignore_patterns(".splitbrain"))
    shutil.copy(HERE / "double_click.py", directory)
    if is_fixed:
        app = directory / "app.py"
        app.write_text(app.read_text().replace(UNLOCKED_READ, f"{UNLOCKED_READ} for update"))


def seconds_to_verdict(tool: Tool, directory: Path, is_fixed: bool) -> float:
    start = time.monotonic()
    result = subprocess.run(
        tool.command, cwd=directory, capture_output=True, text=True, timeout=TIMEOUT_SECONDS
    )
    elapsed = time.monotonic() - start
    exit_code, phrase = (0, tool.success) if is_fixed else (1, tool.finding)
    if result.returncode != exit_code or phrase not in result.stdout:
        sys.exit(
            f"expected {tool.name} to print {phrase!r} and exit with {exit_code}, "
            f"but it exited with {result.returncode}:\n{result.stdout}{result.stderr}"
        )
    return elapsed


def seconds_to_retest(splitbrain: str, directory: Path) -> float:
    """The time until `replay` says that the saved race is gone."""
    start = time.monotonic()
    with subprocess.Popen(
        [splitbrain, "replay"], cwd=directory, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE
    ) as replay:
        assert replay.stderr
        if not any(b"The saved run has no findings" in line for line in replay.stderr):
            sys.exit("expected the fix to pass its replay")
        elapsed = time.monotonic() - start
        replay.stderr.read()
    return elapsed


def seconds_with_own_database(tool: Tool, directory: Path) -> float:
    start = time.monotonic()
    with postgres(core=0) as database:
        os.environ["DATABASE_URL"] = database.url
        seconds_to_verdict(tool, directory, is_fixed=True)
        return time.monotonic() - start


def main() -> None:
    splitbrain = sys.argv[1]
    race_trials = [splitbrain, "sim", "system.toml", "--only-races"]
    exploration = ["frontrun", sys.executable, "double_click.py"]
    tools = [
        Tool("splitbrain", race_trials, finding="RACE-DATA", success="passed"),
        Tool("Frontrun", exploration, finding="Race condition found", success="passed"),
    ]
    print(f"Wall time until the verdict, as the median of {ROUNDS} tests")
    with postgres(core=0) as database, tempfile.TemporaryDirectory() as scratch:
        # Only Frontrun uses this server. splitbrain starts its own in each run.
        os.environ["DATABASE_URL"] = database.url
        for version, is_fixed in [("with the race", False), ("fixed", True)]:
            directory = Path(scratch, "fixed" if is_fixed else "faulty")
            copy_shop(directory, is_fixed)
            for tool in tools:
                times = [seconds_to_verdict(tool, directory, is_fixed) for _ in range(ROUNDS)]
                print(f"{tool.name:12}{version:16}{statistics.median(times):5.1f} s")

        # The faulty copy has the saved race.
        directory = Path(scratch, "faulty")
        shutil.copy(Path(scratch, "fixed", "app.py"), directory)
        rounds = [
            (
                seconds_to_retest(splitbrain, directory),
                seconds_with_own_database(tools[1], directory),
            )
            for _ in range(ROUNDS)
        ]
        for tool, retests in zip(tools, zip(*rounds, strict=True), strict=True):
            print(f"{tool.name:12}{'after the fix':16}{statistics.median(retests):5.1f} s")


main()
