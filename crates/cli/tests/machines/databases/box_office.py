"""A box office on any database, with one race per route. FIXED=1 handles one request at a time.

Usage: box_office.py serve | seed ROWS
"""

import os
import socket
import sqlite3
import sys
import threading
from contextlib import nullcontext
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit

URL = urlsplit(os.environ["DATABASE"])
LOCK = threading.Lock() if os.environ["FIXED"] == "1" else nullcontext()
POOL = []


def connect():
    if URL.scheme == "postgres":
        import psycopg2

        return psycopg2.connect(URL.geturl())
    if URL.scheme == "mysql":
        import pymysql

        return pymysql.connect(host=URL.hostname, port=URL.port, user="root", database=URL.path[1:])
    db = sqlite3.connect(URL.path, check_same_thread=False)
    db.execute(f"pragma journal_mode = {URL.query or 'delete'}")
    db.execute("pragma foreign_keys = on")
    return db


def sql(db, query, *values):
    cursor = db.cursor()
    cursor.execute(query.replace("?", "%s") if URL.scheme else query, values)
    return [row[0] for row in cursor.fetchall()] if cursor.description else cursor.rowcount


def redis(*words):
    command = f"*{len(words)}\r\n" + "".join(f"${len(it)}\r\n{it}\r\n" for it in words)
    with socket.create_connection(tuple(os.environ["REDIS"].split(":"))) as server:
        server.sendall(command.encode())
        lines = server.recv(4096).decode().split()
    return lines[-1] if len(lines) > 1 else None


def seed(rows):
    """The tickets get this many rows, and the other tables 2,000, or $OTHER_ROWS."""
    db = connect()
    serial = "serial" if URL.scheme else "integer"
    for statement in [
        "create table digits (digit int)",
        "insert into digits values (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)",
        f"create table tickets (id {serial} primary key, holder varchar(40) not null)",
        "create table shows (id int primary key, stock int, capacity int)",
        "create table visits (show_id int, visitor varchar(40))",
        "create table orders (id int primary key)",
        "create table baskets (id int primary key, "
        "foreign key (id) references orders (id) on delete cascade)",
        "create table items (id int primary key, basket int, "
        "foreign key (basket) references baskets (id) on delete cascade)",
        "create table refunds (items int)",
        "create table payment_log (payer varchar(40))",
        "insert into orders values (0), (1)",
        "insert into baskets values (0), (1)",
    ]:
        sql(db, statement)

    def numbers(count):
        places = range(len(str(max(count - 1, 0))))
        number = " + ".join(f"d{place}.digit * {10**place}" for place in places)
        tables = ", ".join(f"digits d{place}" for place in places)
        return f"(select {number} as n from {tables}) numbers where n < {count}"

    # MariaDB stalls in the simulator if one statement fills the preset's small log.
    needs_log = URL.scheme == "mysql" and rows > 100_000
    if needs_log:
        sizes = f"innodb_log_file_size = {400 << 20}, innodb_buffer_pool_size = {1 << 28}"
        sql(db, f"set global {sizes}")

    others = numbers(int(os.environ.get("OTHER_ROWS", min(rows, 2000))))
    sql(db, f"insert into tickets (holder) select n + 5000000 from {numbers(rows)}")
    sql(db, f"insert into shows select n, 500, 500 from {others}")
    sql(db, f"insert into visits select 0, 'regular' from {others}")
    sql(db, f"insert into items select n, case when n < 3 then 1 else 0 end from {others}")
    sql(db, "create index by_holder on tickets (holder)")
    db.commit()
    if needs_log:
        sql(db, f"set global innodb_log_file_size = {8 << 20}")


def ticket(db, name):
    if not sql(db, "select 1 from tickets where holder = ?", name):
        sql(db, "insert into tickets (holder) values (?)", name)


def rename(db, name):
    sql(db, "update tickets set holder = ? where holder = ?", f"{name}'s", name)


def buy(db):
    if sql(db, "select stock from shows where id = 1777") == [0]:
        return 409
    sql(db, "update shows set stock = stock - 1 where id = 1777")


def visit(db, name):
    [capacity] = sql(db, "select capacity from shows where id = 1555")
    if sql(db, "select count(*) from visits where show_id = 1555")[0] >= capacity:
        return 409
    sql(db, "insert into visits values (1555, ?)", name)


def cancel(db):
    [items] = sql(db, "select count(*) from items where basket = 1")
    if not items:
        return 409
    sql(db, "delete from orders where id = 1")
    sql(db, "insert into refunds values (?)", items)


def subscribe(db, name):
    sql(db, "create table if not exists fans (name varchar(40))")
    db.commit()
    if not sql(db, "select 1 from fans where name = ?", name):
        sql(db, "insert into fans values (?)", name)


def pay(db, name):
    if not sql(db, "select 1 from payment_log where payer = ?", name):
        trace(db, name)


def trace(db, name):
    sql(db, "insert into payment_log values (?)", name)


def applaud(db, name):
    sql(db, "insert into refunds values (0)")
    redis("HSET", "applause", name, str(int(redis("HGET", "applause", name) or 0) + 1))


def hold(_, name):
    redis("SET", f"hold:{name}", "1", "EX", "600")


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        route, *arguments = self.path.split("/")[1:]
        with LOCK:
            db = POOL.pop() if POOL else connect()
            try:
                status = globals()[route](db, *arguments) or 200
                db.commit()
                POOL.append(db)
            except Exception:
                status = 500
                db.close()
        self.send_response_only(status)
        self.end_headers()


if sys.argv[1] == "seed":
    seed(int(sys.argv[2]))
else:
    if URL.scheme == "mysql":
        # Like many services, it leaves a transaction open after it has started.
        POOL.append(connect())
        sql(POOL[0], "select 1 from tickets limit 1" if os.environ.get("IDLE") else "select 1")
    ThreadingHTTPServer(("", int(os.environ["PORT"])), Handler).serve_forever()
