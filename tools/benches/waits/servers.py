"""The commands for real servers, all on the loopback interface."""

import socket
from collections.abc import Iterator
from contextlib import contextmanager

from .measure import Cost, Failure, Process, Program, Row, Use, scaled

PORT = 17301
KEYS = 20_000
PIPELINE = 500


@contextmanager
def cluster(program: Program) -> Iterator[Process]:
    with program.start(f"serve raft --port {PORT}") as process:
        process.wait_for("Ready after")
        yield process


def send(commands: list[str], expected: str) -> None:
    with socket.create_connection(("127.0.0.1", PORT)) as server, server.makefile() as responses:
        server.sendall("".join(f"{command}\r\n" for command in commands).encode())
        for command in commands:
            if (response := responses.readline().strip()) != expected:
                raise Failure(f"{command} returned {response}")


def fill(program: Program, scale: int) -> None:
    with cluster(program):
        for first in range(0, KEYS * scale, PIPELINE):
            send([f"SET key-{key} {key:0100}" for key in range(first, first + PIPELINE)], "+OK")


def serve(keys: int) -> Row:
    def prepare(program: Program, scale: int) -> Use:
        if keys:
            fill(program, scale)

        def use() -> Cost:
            with cluster(program) as process:
                send(["DBSIZE"], f":{keys * scale}")
                return process.stop()

        return use

    name = "serve-restart" if keys else "serve"
    return Row(name, f"{keys:,} keys, until the first response", prepare, scales=keys > 0)


def backup(program: Program, scale: int) -> Use:
    fill(program, scale)

    def use() -> Cost:
        with cluster(program):
            return program.write(f"backup saved --from 127.0.0.1:{PORT}", "saved")

    return use


def check_backup(program: Program, scale: int) -> Use:
    backup(program, scale)()
    return lambda: program.run("backup saved --check", "keys")


def credentials(program: Program, scale: int) -> Use:
    peers = ",".join(f"n{number}=127.0.0.1:{PORT + number}" for number in range(1, 3 * scale + 1))
    return lambda: program.run(f"credentials keys --peers {peers}", "keys")


ROWS = [
    serve(keys=0),
    serve(KEYS),
    Row("backup", f"{KEYS:,} keys", backup),
    Row("backup-check", f"{KEYS:,} keys", check_backup),
    Row("credentials", "3 servers", credentials),
    scaled("chaos", "chaos --faults crash --for {1}s", "passed"),
]
