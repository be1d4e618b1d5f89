"""Two races whose visible damage is in another table than the write that causes it."""

import json
import os
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2


def ship(sql, order):
    sql.execute("select status from orders where id = %s", (order,))
    if sql.fetchone()[0] != "placed":
        return 409
    sql.execute("update orders set status = 'shipped' where id = %s", (order,))
    return 200


def cancel(sql, order):
    sql.execute("update orders set status = 'void' where id = %s and status = 'placed'", (order,))
    if sql.rowcount == 0:
        return 409
    sql.execute("update stock set available = available + 1")
    return 200


def refund(sql, order):
    sql.execute("select credit from orders where id = %s", (order,))
    credit = sql.fetchone()[0]
    if credit < 10:
        return 402
    sql.execute("update orders set credit = %s where id = %s", (credit - 10, order))
    sql.execute("insert into entries (order_id) values (%s)", (order,))
    return 200


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        with closing(psycopg2.connect(os.environ["DATABASE_URL"])) as db:
            sql = db.cursor()
            if self.path == "/orders":
                sql.execute("insert into orders default values returning id")
                status, order = 201, sql.fetchone()[0]
            else:
                _, _, order, action = self.path.split("/")
                status = {"ship": ship, "cancel": cancel, "refund": refund}[action](sql, order)
            db.commit()
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps({"id": order}).encode())


ThreadingHTTPServer(("", int(os.environ["PORT"])), Handler).serve_forever()
