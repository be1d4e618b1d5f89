"""A club whose members can claim one bonus. Claiming it has a race.

A file named `v2` makes notes need a `kind`.
"""

import json
import os
import re
import secrets
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2

WRITES = ["/users", "/login", "/notes", "/notes/{id}/comments", "/bonus", "/invitations"]
DESCRIPTION = {
    "openapi": "3.0.3",
    "paths": {path: {"post": {"responses": {}}} for path in WRITES},
}


def sign_up(sql, _, body):
    sql.execute(
        "insert into users (email, password) values (%s, %s) on conflict do nothing",
        (body["email"], body["password"]),
    )
    return 201 if sql.rowcount else 409, {}


def log_in(sql, _, body):
    sql.execute(
        "select token from users where email = %s and password = %s",
        (body["email"], body["password"]),
    )
    row = sql.fetchone()
    return (200, {"token": row[0]}) if row else (401, {})


def add_note(sql, user, body):
    if os.path.exists("v2") and "kind" not in body:
        return 422, {"error": "kind is missing"}
    sql.execute(
        "insert into notes (owner, title, updated) values (%s, %s, %s) returning id",
        (user, body["title"], int(time.time())),
    )
    return 201, {"id": sql.fetchone()[0]}


def comment(sql, _, body):
    """Like an ORM, this skips an update that would change nothing."""
    now = int(time.time())
    sql.execute("select updated from notes where id = %s for update", (body["id"],))
    row = sql.fetchone()
    if not row:
        return 404, {}
    if row[0] != now:
        sql.execute("update notes set updated = %s where id = %s", (now, body["id"]))
    sql.execute("insert into comments values (%s)", (body["id"],))
    return 201, {}


def claim_bonus(sql, user, body):
    sql.execute("select 1 from bans where owner = %s", (user,))
    is_banned = sql.fetchone()
    sql.execute("select 1 from bonuses where owner = %s", (user,))
    if sql.fetchone() or is_banned:
        return 409, {}
    sql.execute("insert into bonuses values (%s, %s)", (user, body.get("amount", 10)))
    return 201, {}


def ban(sql, user, _):
    """A member who has had the bonus cannot be banned, nor the other way around."""
    sql.execute("select amount from bonuses where owner = %s", (user,))
    if row := sql.fetchone():
        return 403 if row[0] > 10 else 409, {}
    sql.execute("insert into bans values (%s) on conflict do nothing", (user,))
    return 201, {}


def change_password(sql, user, body):
    sql.execute("update users set password = %s where id = %s", (body["new_password"], user))
    return 200, {}


def challenge(sql, user, _):
    code = secrets.token_hex(8)
    sql.execute("update users set challenge = %s where id = %s", (code[::-1], user))
    return 200, {"code": code}


def verify(sql, user, body):
    """The client has to compute the response."""
    sql.execute(
        "update users set challenge = null where id = %s and challenge = %s",
        (user, body["response"]),
    )
    return 200 if sql.rowcount else 400, {}


ROUTES = {
    "/users": sign_up,
    "/login": log_in,
    "/notes": add_note,
    "/notes/*/comments": comment,
    "/bonus": claim_bonus,
    "/ban": ban,
    "/password": change_password,
    "/challenge": challenge,
    "/verify": verify,
}


class App(BaseHTTPRequestHandler):
    def do_GET(self):
        self.respond(*((200, DESCRIPTION) if self.path == "/openapi.json" else (404, {})))

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        body.update(("id", number) for number in re.findall(r"\d+", self.path))
        handler = ROUTES[re.sub(r"\d+", "*", self.path)]

        with closing(psycopg2.connect(os.environ["DATABASE_URL"])) as database:
            sql = database.cursor()
            token = self.headers.get("Authorization", "").removeprefix("Bearer ")
            sql.execute("select id from users where token = %s", (token,))
            user = sql.fetchone()
            if user or handler in (sign_up, log_in):
                response = handler(sql, user and user[0], body)
            else:
                response = 401, {}
            database.commit()
        self.respond(*response)

    def respond(self, status, body):
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


ThreadingHTTPServer(("", int(os.environ["PORT"])), App).serve_forever()
