"""A service whose two instances meet in /data. Its argument names the function to use."""

import ctypes
import fcntl
import os
import socket
import sqlite3
import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

IN_CLOSE_WRITE = 8


def file():
    total = int(Path("/data/total").read_text())
    draft = Path(f"/data/draft-{socket.gethostname()}")
    draft.write_text(str(total + 1))
    draft.replace("/data/total")


def locked_file():
    with open("/data/lock", "a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        file()


def sqlite(begin="select 1"):
    database = sqlite3.connect("/data/app.db", isolation_level=None, timeout=60)
    database.execute("pragma journal_mode = wal")
    database.execute("create table if not exists totals (id integer primary key, total)")
    database.execute("insert or ignore into totals values (1, 0)")

    database.execute(begin)
    [(total,)] = database.execute("select total from totals").fetchall()
    Path(f"/data/last-{socket.gethostname()}").write_text("read")
    database.execute("update totals set total = ?", (total + 1,))
    database.commit()
    database.close()


def locked_sqlite():
    sqlite("begin immediate")


def meet(mode):
    """The first instance blocks without a timeout, until the second one has acted."""
    try:
        os.mkdir("/data/first")
    except FileExistsError:
        time.sleep(1)
        os.rmdir("/data/first")
        if mode == "socket":
            with socket.socket(socket.AF_UNIX) as client:
                client.connect("/data/socket")
                client.sendall(b"hello")
        else:
            Path("/data/total").write_text(str(time.time()))
        return

    if mode == "socket":
        with socket.socket(socket.AF_UNIX) as server:
            Path("/data/socket").unlink(missing_ok=True)
            server.bind("/data/socket")
            server.listen()
            assert server.accept()[0].recv(5) == b"hello"
    elif mode == "inotify":
        libc = ctypes.CDLL(None)
        events = libc.inotify_init()
        libc.inotify_add_watch(events, b"/data/total", IN_CLOSE_WRITE)
        os.read(events, 100)
    else:
        time.sleep(2)
        written = float(Path("/data/total").read_text())
        assert abs(os.stat("/data/total").st_mtime - written) < 0.1


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        globals()[sys.argv[1]]()
        self.do_GET()

    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()


if sys.argv[1] in ("socket", "inotify", "times"):
    meet(sys.argv[1])
HTTPServer(("", 80), Handler).serve_forever()
