"""`check` and `convert` on generated histories."""

import json
from collections.abc import Callable, Iterator
from itertools import islice
from random import Random

from .measure import Prepare, Program, Row, Use

OPERATIONS = 10_000
CLIENTS = 5
APPENDS_PER_KEY = 30

# A function with its arguments and its result.
Operation = tuple[str, object, object]
Workload = Callable[[Random], Iterator[Operation]]


def register(random: Random) -> Iterator[Operation]:
    value = 0
    yield "write", value, value
    while True:
        if random.random() < 0.5:
            value += 1
            yield "write", value, value
        else:
            yield "read", None, value


def queue(random: Random) -> Iterator[Operation]:
    added = taken = 0
    while True:
        if added == taken or random.random() < 0.5:
            added += 1
            yield "enqueue", added, added
        else:
            taken += 1
            yield "dequeue", None, taken


def transactions(random: Random) -> Iterator[Operation]:
    lists: dict[int, list[int]] = {}
    count = 0
    while True:
        count += 1
        read, written = (count // APPENDS_PER_KEY + random.randrange(4) for _ in range(2))
        append = ["append", written, count]
        yield "txn", [["r", read, None], append], [["r", read, [*lists.get(read, [])]], append]
        lists.setdefault(written, []).append(count)


def write_history(workload: Workload, scale: int, last: Operation | None = None) -> None:
    """Writes history.json, in which all clients overlap. `last` follows all other operations."""
    operations = islice(workload(Random(1)), OPERATIONS * scale)
    random, time_ns = Random(2), 0
    with open("history.json", "w") as file:
        while batch := list(islice(operations, CLIENTS)) or ([last] if last else []):
            last = None if batch[0] is last else last
            for kind in ("invoke", "ok"):
                for client in random.sample(range(len(batch)), len(batch)):
                    function, arguments, result = batch[client]
                    time_ns += 1_000_000
                    event = {"process": client, "type": kind, "f": function, "time": time_ns}
                    value = result if kind == "ok" else arguments
                    print(json.dumps({**event, "value": value}), file=file)


def check(workload: Workload, options: str = "") -> Prepare:
    def prepare(program: Program, scale: int) -> Use:
        write_history(workload, scale)
        return lambda: program.run(f"check history.json {options}", "^valid")

    return prepare


def write_stale_read(scale: int) -> None:
    write_history(register, scale, last=("read", None, 1))


def explain(program: Program, scale: int) -> Use:
    write_stale_read(scale)
    return lambda: program.run("check history.json --explain", "LIN-STALE-READ", status=1)


def check_to(file: str) -> Prepare:
    def prepare(program: Program, scale: int) -> Use:
        write_stale_read(scale)
        return lambda: program.write(f"check history.json --out {file}", file, status=1)

    return prepare


def convert(to: str) -> Prepare:
    def prepare(program: Program, scale: int) -> Use:
        write_history(register, scale)
        return lambda: program.write(f"convert history.json --to {to} -o converted", "converted")

    return prepare


SIZE = f"{OPERATIONS:,} operations"
ROWS = [
    Row("history-register", SIZE, check(register)),
    Row("history-sequential", SIZE, check(register, "-c sequential")),
    Row("history-queue", SIZE, check(queue, "-m queue")),
    Row("history-transactions", SIZE, check(transactions)),
    Row("history-explain", SIZE, explain),
    Row("history-html", SIZE, check_to("verdict.html")),
    Row("history-svg", SIZE, check_to("verdict.svg")),
    *(Row(f"history-to-{to}", SIZE, convert(to)) for to in ["jsonl", "edn", "json", "log"]),
]
