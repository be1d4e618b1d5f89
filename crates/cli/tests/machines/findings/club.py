"""A shop on SQLite with a login, whose checkout can be raced unless FIXED=1.

Usage: club.py seed | serve. ORDERS is the name of the table for its orders.
"""

import json
import os
import secrets
import sqlite3
import sys
import threading
import time
from contextlib import closing, nullcontext
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs

ORDERS = os.environ["ORDERS"]
LOCK = threading.Lock() if os.environ["FIXED"] == "1" else nullcontext()
SCHEMA = f"""
    create table visitors (token text primary key, expires int);
    create table carts (id integer primary key);
    create table {ORDERS} (cart int);
"""


def checkout(db, cart):
    with LOCK:
        if not db.execute(f"select 1 from {ORDERS} where cart = ?", (cart,)).fetchall():
            time.sleep(0.05)
            db.execute(f"insert into {ORDERS} values (?)", (cart,))


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.reply(200, '<form><input value="a+b" type="hidden" name="csrf"></form>')

    def do_POST(self):
        form = parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        token = self.headers.get("Cookie", "").removeprefix("id=")

        with closing(sqlite3.connect("club.db", isolation_level=None)) as db:
            if form == {"csrf": ["a+b"], "password": ["open-Sesame-77"]}:
                token = secrets.token_hex()
                db.execute("insert into visitors values (?, 0)", (token,))
                self.reply(200, "", token)
            elif not db.execute("select 1 from visitors where token = ?", (token,)).fetchall():
                self.reply(401, "")
            elif self.path == "/carts":
                cart = db.execute("insert into carts default values").lastrowid
                self.reply(200, json.dumps({"cart": {"id": cart}}))
            else:
                checkout(db, int(self.path.split("/")[2]))
                self.reply(200, "")

    def reply(self, status, body, token=None):
        self.send_response_only(status)
        if token:
            self.send_header("Set-Cookie", f"id={token}; Path=/")
        self.end_headers()
        self.wfile.write(body.encode())


if sys.argv[1] == "seed":
    sqlite3.connect("club.db").executescript(SCHEMA)
else:
    server = ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler)
    print(server.server_port, flush=True)
    server.serve_forever()
