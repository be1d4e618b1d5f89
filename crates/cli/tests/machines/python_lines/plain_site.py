"""A service that needs only the standard library. It leaks a lock if Redis drops a connection."""

import _thread
import asyncio
import os
import socket
import sys
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import batcher
from tags import tag

MODE, PORT, lock = sys.argv[1], int(os.environ["PORT"]), threading.Lock()
assert getattr(sys.modules["sitecustomize"], "OWNER") == "user"
if MODE == "breakpoint":
    # A patched method must also work if no Python function has called it.
    has_run = threading.Event()
    _thread.start_new_thread(ThreadPoolExecutor().submit, (has_run.set,))
    assert has_run.wait(1)


def command(value: str) -> bytes:
    return f"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n${len(value)}\r\n{value}\r\n".encode()


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        started = time.monotonic()
        if MODE == "breakpoint":
            breakpoint()
        assert time.monotonic() - started < 1e-4
        lock.acquire()  # threads wait here
        with socket.create_connection(("cache", 6379)) as cache, cache.makefile() as replies:
            cache.sendall(command(tag("large") + " " * 600_000 * (MODE == "large")))
            cache.sendall(command(tag("first")))
            cache.sendall(command(tag("second")))
            assert all(replies.readline() for _ in range(3))
        lock.release()
        if MODE == "large":
            urllib.request.urlopen("https://api.example.com/p", tag("tls").encode()).read()
        self.wfile.write(b"HTTP/1.1 204 OK\r\nConnection: close\r\n\r\n")


async def serve() -> None:
    task_lock = asyncio.Lock()

    async def handle(request: asyncio.StreamReader, response: asyncio.StreamWriter) -> None:
        await request.readuntil(b"\r\n\r\n")
        await task_lock.acquire()  # tasks wait here
        replies, cache = await asyncio.open_connection("cache", 6379)
        cache.write(command(tag("task")))
        assert await replies.readline()
        task_lock.release()
        if sys.argv[2:]:
            batcher.send_now(cache, command(tag("direct")))
            assert await replies.readline()
            batcher.send(command("unknown@0"))
        cache.close()
        response.write(b"HTTP/1.1 204 OK\r\nConnection: close\r\n\r\n")
        response.close()

    await (await asyncio.start_server(handle, "127.0.0.1", PORT)).serve_forever()


if MODE in ("asyncio", "uvloop"):
    __import__(MODE).new_event_loop().run_until_complete(serve())
else:
    ThreadingHTTPServer(("127.0.0.1", PORT), Handler).serve_forever()
