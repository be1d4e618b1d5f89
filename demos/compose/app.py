import json
import os
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2
from psycopg2.extensions import cursor


def charge(sql: cursor, id: str, amount: int) -> None:
    sql.execute("insert into charges values (%s, %s)", (id, amount))
    sql.execute("update accounts set balance = balance - %s", (amount,))


class Wallet(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        with closing(psycopg2.connect(os.environ["DATABASE_URL"])) as db:
            charge(db.cursor(), body["id"], body["amount"])
            db.commit()
        self.send_response_only(200)
        self.end_headers()


ThreadingHTTPServer(("", 8000), Wallet).serve_forever()
