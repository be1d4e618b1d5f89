"""A server-rendered shop with CSRF tokens, an upload and GraphQL. Its checkout has a race."""

import json
import os
import secrets
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl

import psycopg2


class Shop(BaseHTTPRequestHandler):
    def respond(self, status, body="", **headers):
        self.send_response_only(status)
        for name, value in {**headers, "content_length": len(body)}.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        self.wfile.write(body.encode())

    def do_GET(self):
        if "cookie" in self.headers:
            return self.respond(302, location="/home")
        token = secrets.token_hex(16)
        page = f"<input type=hidden name=csrf_token value={token}>"
        self.respond(200, page, set_cookie=f"csrf={token}")

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        with closing(psycopg2.connect(os.environ["DATABASE_URL"])) as db:
            db.autocommit = True
            try:
                self.write(db.cursor(), body)
            except psycopg2.IntegrityError:
                self.respond(200, "<p>Try again")

    def write(self, sql, body):
        if self.path == "/signup":
            form = dict(parse_qsl(body.decode()))
            is_forged = self.headers["cookie"] != "csrf=" + form["csrf_token"]
            if is_forged or form["password"] != 'hunter"$2':
                return self.respond(403)
            sql.execute("insert into users values (%(email)s, %(handle)s, %(title)s)", form)
            self.respond(200, "<p>Welcome")
        elif self.path == "/carts":
            if b"\r\n\r\n\xff\x00\r\n--" not in body:
                return self.respond(400)
            sql.execute("insert into carts default values returning id")
            self.respond(302, location=f"/carts/{sql.fetchone()[0]}")
        else:
            cart = json.loads(body)["variables"]["cartId"]
            sql.execute("select 1 from orders where cart = %s", [cart])
            if sql.rowcount:
                return self.respond(200, '{"errors": [{"message": "already ordered"}]}')
            sql.execute("insert into orders values (%s)", [cart])
            self.respond(200, '{"data": {"checkout": true}}')


ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Shop).serve_forever()
