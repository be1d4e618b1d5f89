"""A correct service. Each test breaks it in a different place."""

import json
import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2
from locks import ROW_LOCK

POOL = []
# A rewind cannot restore this.
NAMES = {}


def next_number(last):
    return last + 1


def like(sql):
    sql.execute("select likes from posts" + ROW_LOCK)
    sql.execute("update posts set likes = %s", [sql.fetchone()[0] + 1])


def invoice(sql):
    sql.execute("select last from numbers for update")
    sql.execute("update numbers set last = %s", [next_number(sql.fetchone()[0])])


def tag(sql, name):
    sql.execute("select from tags where name = %s", [name])
    if not sql.rowcount:
        sql.execute("insert into tags values (%s) on conflict do nothing", [name])


def vote(sql):
    sql.execute("select votes from polls " + os.environ["VOTE_LOCK"])
    sql.execute("update polls set votes = %s", [sql.fetchone()[0] + 1])


def rename(sql, user, name):
    sql.execute("select pg_advisory_xact_lock(hashtext(%s))", [user])
    if NAMES.get(user) != name:
        sql.execute("insert into renames select %s, %s except table renames", [user, name])
        NAMES[user] = name


ROUTES = {"/like": like, "/invoice": invoice, "/tag": tag, "/vote": vote, "/rename": rename}


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        fields = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
        status = 200
        try:
            db = POOL.pop() if POOL else psycopg2.connect(os.environ["DATABASE"])
            with db:
                ROUTES[self.path](db.cursor(), **fields)
            POOL.append(db)
        except psycopg2.Error:
            NAMES.clear()
            status = 500
        self.send_response_only(status)
        self.end_headers()


ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
