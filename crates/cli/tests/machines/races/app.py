"""A service with one independent race per endpoint. FIXED=1 fixes all of them."""

import json
import os
import socket
import sys
import time
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import urlopen

import psycopg2

FIXED = os.environ["FIXED"] == "1"
LOCK = " for update" if FIXED else ""
# Connecting for each request would take most of the tests' CPU time.
POOLS = {"DATABASE": [], "REPLICA": []}

@contextmanager
def transaction(server="DATABASE"):
    try:
        db = POOLS[server].pop()
    except IndexError:
        db = psycopg2.connect(os.environ[server])

    def sql(query, *values):
        if query == "commit":
            return db.commit()
        cursor = db.cursor()
        cursor.execute(query, values)
        return [row[0] for row in cursor] if cursor.description else cursor.rowcount

    try:
        with db:
            yield sql
    finally:
        if not db.closed:
            POOLS[server].append(db)

def redis(*words):
    """Returns the last string of the response, if it has one."""
    command = f"*{len(words)}\r\n" + "".join(f"${len(it)}\r\n{it}\r\n" for it in words)
    with socket.create_connection(tuple(os.environ["REDIS"].split(":"))) as server:
        server.sendall(command.encode())
        lines = server.recv(4096).decode().split()
    return lines[-1] if len(lines) > 1 else None

def post_signup(sql, name):
    if not sql("select 1 from users where name = %s", name):
        sql("insert into users values (%s)" + (" on conflict do nothing" if FIXED else ""), name)

def post_like(sql):
    [likes] = sql("select likes from posts where id = 1" + LOCK)
    sql("update posts set likes = %s where id = 1", likes + 1)

def post_tag(sql, tags):
    for tag in sorted(tags) if FIXED else tags:
        sql("update tags set uses = uses + 1 where name = %s", tag)

def post_invoice(sql, name):
    if FIXED:
        sql("lock table invoices in exclusive mode")
    [last] = sql("select coalesce(max(number), 0) from invoices")
    sql("insert into invoices (number, customer) values (%s, %s)", last + 1, name)

def post_shift(sql, name):
    sql("insert into doctors values (%s, 1), (%s, 2) on conflict do nothing", name, name)

def post_leave(sql, name, doctor):
    if len(sql("select doctor from doctors where shift = %s and on_call" + LOCK, name)) < 2:
        return 409, "somebody has to stay"
    sql("update doctors set on_call = false where shift = %s and doctor = %s", name, doctor)

def post_buy(sql):
    if sql("select stock from products where id = 1" + LOCK)[0] < 1:
        return 409, "sold out"
    sql("update products set stock = stock - 1 where id = 1")

def post_borrow(sql, name):
    if FIXED:
        sql("select pg_advisory_xact_lock(hashtext(%s))", name)
    if sql("select count(*) from loans where reader = %s", name)[0] >= 3:
        return 409, "too many loans"
    sql("insert into loans (reader) values (%s)", name)

def post_enrol(sql, name):
    if FIXED:
        sql("select pg_advisory_xact_lock(1)")
    if sql("select count(*) from students")[0] >= 5:
        return 409, "the class is full"
    sql("insert into students values (%s) on conflict do nothing", name)

def post_export(sql, name):
    sql("insert into exports values (%s) on conflict do nothing", name)
    if FIXED:
        sql("commit")
    redis("RPUSH", "exports", name)

def run_worker():
    while True:
        unfinished = redis("LINDEX", "running", "0")
        name = unfinished or redis("BLMOVE", "exports", "running", "LEFT", "LEFT", "0")
        with transaction() as sql:
            sql("update exports set done = true where name = %s", name)
        redis("LREM", "running", "1", name)

def post_page(sql, name):
    sql("insert into pages values (%s, 'draft') on conflict do nothing", name)

def get_page(sql, name):
    state = redis("GET", f"page:{name}")
    if state is None:
        rows = sql("select state from pages where name = %s" + LOCK, name)
        if not rows:
            return 404, "no such page"
        [state] = rows
        redis("SET", f"page:{name}", state)
    return 200, state

def post_publish(sql, name):
    sql("update pages set state = 'public' where name = %s", name)
    sql("commit")
    redis("DEL", f"page:{name}")

def post_remind(sql, name):
    sql("insert into reminders values (%s) on conflict do nothing", name)

def run_timer():
    while True:
        time.sleep(10)
        with transaction() as sql:
            for name in sql("select name from reminders where not sent" + LOCK):
                sql("insert into emails (recipient) values (%s)", name)
                sql("update reminders set sent = true where name = %s", name)

def post_note(sql, name):
    sql("insert into notes values (%s) on conflict do nothing", name)

def get_note(sql, name):
    query = "select name from notes where name = %s"
    with transaction("REPLICA") as replica:
        if not (replica(query, name) or FIXED and sql(query, name)):
            return 404, "no such note"

def post_team(sql, name):
    if sql("insert into teams values (%s) on conflict do nothing", name):
        if not FIXED:
            sql("commit")
        sql("insert into owners values (%s)", name)

def provider(path):
    return json.load(urlopen(os.environ["PROVIDER"] + path, b"", timeout=1))["id"]

def post_pay(sql):
    sql("insert into payments values (%s)", provider("/payments"))

def post_paid(sql, id):
    if not sql("update payments set paid = true where id = %s", id) and FIXED:
        return 404, "no such payment yet"

def post_refund(sql):
    provider("/refunds")

def post_refunded(sql, id):
    if not FIXED or sql("insert into handled values (%s) on conflict do nothing", id):
        sql("insert into credits (refund) values (%s)", id)

def post_subscribe(sql, name):
    if FIXED:
        sql("select pg_advisory_xact_lock(hashtext(%s))", name)
    if not sql("select 1 from subscribers where name = %s", name):
        sql("insert into subscribers (name) values (%s)", name)

def post_edit(sql):
    """Not a race: the loser is rejected and has no effect."""
    [version] = sql("select version from documents where id = 1")
    if not sql("update documents set version = version + 1 where version = %s", version):
        return 409, "somebody else edited it"

def post_charge(sql, name):
    """Not a race: a repeated request also charges twice in sequence."""
    sql("insert into charges (name) values (%s)", name)

def post_device(sql, name):
    """Not a race: a repeated request also gets a 500 in sequence."""
    sql("insert into devices values (%s)", name)

class Handler(BaseHTTPRequestHandler):
    def respond(self):
        _, name, *arguments = self.path.split("/")
        fields = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
        route = f"{self.command.lower()}_{name}"
        endpoint = globals().get(route, lambda *_, **__: (404, "no route"))
        try:
            with transaction() as sql:
                status, result = endpoint(sql, *arguments, **fields) or (200, "ok")
        except (psycopg2.Error, OSError) as error:
            status, result = 500, type(error).__name__
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write(json.dumps({"result": result}).encode())

    do_GET = do_POST = respond

def run_server():
    ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()

{"server": run_server, "worker": run_worker, "timer": run_timer}[sys.argv[1]]()
