#!/usr/bin/env python3
"""A single server for the requests of lin-kv, as lines of JSON. It logs a write before it answers.

splitbrain chaos -w lin-kv --nodes 1 --faults kill --bin demos/servers/kv.py -- {port} {data}
"""

import json
import os
import socketserver
import sys
import threading

PORT, DATA = sys.argv[1:]
LOCK = threading.Lock()
LOG = open(f"{DATA}/log", "a+b")


def recover() -> dict:
    LOG.seek(0)
    # A kill can leave half a line, which no client has an answer for.
    whole = LOG.read().rpartition(b"\n")
    LOG.truncate(len(whole[0] + whole[1]))
    return dict(json.loads(line) for line in whole[0].splitlines())


VALUES = recover()


def write(key: int, value: int) -> None:
    LOG.write(json.dumps([key, value]).encode() + b"\n")
    LOG.flush()
    os.fsync(LOG.fileno())
    VALUES[key] = value


def answer(request: dict) -> dict:
    kind, key = request["type"], request["key"]
    if kind == "write":
        write(key, request["value"])
        return {"type": "write_ok"}
    if key not in VALUES:
        return {"type": "error", "code": 20}
    if kind == "read":
        return {"type": "read_ok", "value": VALUES[key]}
    if VALUES[key] != request["from"]:
        return {"type": "error", "code": 22}
    write(key, request["to"])
    return {"type": "cas_ok"}


class Client(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        for line in self.rfile:
            with LOCK:
                response = answer(json.loads(line))
            self.wfile.write(json.dumps(response).encode() + b"\n")


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True


Server(("127.0.0.1", int(PORT)), Client).serve_forever()
