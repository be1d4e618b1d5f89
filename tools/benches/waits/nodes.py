"""The commands for built-in nodes, Maelstrom programs and their saved runs."""

import json
import shutil
from contextlib import chdir
from functools import cache
from pathlib import Path

from .measure import ROOT, Prepare, Program, Row, Use, fixed, scaled

BROADCAST = f"test -w broadcast --bin {ROOT}/demos/python/broadcast.py --rate 50"
LONG_RUN = "--seed 3 --nodes 5 --operations {1000} --time-limit {30}"
UNBOUNDED = "--expiries any --crashes any"
EXPORTS = ["sbt", "events", "shiviz", "perfetto", "svg", "mermaid"]


@cache
def saved_run(program: Program, scale: int) -> Path:
    """A directory whose latest run is a long failure that was not shrunk."""
    directory = program.shared / f"run-{scale}"
    directory.mkdir()
    with chdir(directory):
        size = f"--nodes 3 --operations {2000 * scale} --time-limit {60 * scale}"
        program.run(f"sim primary-backup {size} --shrink 0", "LIN-", status=1)
    return directory


def copy_saved_run(program: Program, scale: int) -> None:
    shutil.copytree(saved_run(program, scale), ".", symlinks=True, dirs_exist_ok=True)


def replay(program: Program, scale: int) -> Use:
    copy_saved_run(program, scale)
    return lambda: program.run("replay latest", "LIN-", status=1)


def export(to: str) -> Prepare:
    def prepare(program: Program, scale: int) -> Use:
        copy_saved_run(program, scale)
        return lambda: program.write(f"convert latest --to {to} -o exported", "exported")

    return prepare


def merge(program: Program, scale: int) -> Use:
    parts = 10 * scale
    for part in range(1, parts + 1):
        program.run(f"campaign echo --runs {100 * parts} --part {part}/{parts} --out results")
    return lambda: program.run("merge results", f"{100 * parts:,} ")


def build(program: Program, _scale: int) -> Use:
    return lambda: program.write("build echo -o echo", "echo")


def node(program: Program, scale: int) -> Use:
    last = 2000 * scale
    with open("requests", "w") as file:

        def send(**body: object) -> None:
            print(json.dumps({"src": "c1", "dest": "n1", "body": body}), file=file)

        send(type="init", msg_id=0, node_id="n1", node_ids=["n1"])
        for number in range(1, last + 1):
            send(type="echo", msg_id=number, echo=f"text {number}")
    return lambda: program.run("node echo", f"text {last}", stdin="requests")


ROWS = [
    fixed("help", "--help", "Usage"),
    fixed("list", "list", "raft"),
    fixed("explain", "explain LIN-STALE-READ", "read"),
    fixed("demo", "demo", "LIN-LOST-WRITE"),
    fixed("demo-compiled", "demo figure-8", "raft"),
    scaled("sim-runs", "sim raft --runs {100}", "passed"),
    scaled("sim-long", f"sim raft {LONG_RUN}", "passed"),
    scaled("sim-nodes", "sim raft --runs 5 --nodes {5} --clients 5", "passed"),
    scaled("sim-clients", "sim raft --runs 5 --nodes 3 --clients {10}", "passed"),
    scaled("sim-load", "sim raft --seed 1 --rate {200}", "passed"),
    scaled("sim-sweep", "sim raft --sweep --time-limit {1}", "goodput"),
    scaled("sim-coverage", "sim raft --coverage --runs {30}", "passed"),
    scaled("sim-shrink", "sim primary-backup --operations {500} --time-limit {15}", "LIN-", 1),
    scaled("compare", "compare raft raft --luck 1 --runs {20}", "raft"),
    scaled("explore", f"explore raft {UNBOUNDED} --states {{20000}}", "states", status=2),
    scaled("campaign", "campaign echo --runs {2000} --out results", "passed"),
    Row("merge", "10 parts", merge),
    Row("build", "`echo`", build, scales=False),
    Row("node", "2,000 requests", node),
    scaled("test", f"{BROADCAST} --time-limit {{1}}", "passed"),
    scaled("test-simulate", f"{BROADCAST} --simulate --runs 1 --time-limit {{2}}", "passed"),
    scaled("test-lockstep", f"{BROADCAST} --lockstep --runs 1 --time-limit {{2}}", "passed"),
    Row("replay", "2,000 operations", replay),
    *(Row(f"convert-{to}", "2,000 operations", export(to)) for to in EXPORTS),
]
