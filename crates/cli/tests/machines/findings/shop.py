"""A checkout with two races: a double click pays twice, and two buyers lose a stock update."""

import json
import os
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2

READ_STOCK = (
    'SELECT "Stock"."available" AS "Stock_available" FROM "stock" "Stock" '
    'WHERE "Stock"."product" = %s AND "Stock"."warehouse" = %s'
)


def checkout(sql, cart):
    sql.execute("select paid from carts where id = %s", (cart,))
    if sql.fetchone()[0]:
        return
    sql.execute("insert into payments (cart) values (%s)", (cart,))
    sql.execute("update carts set paid = true where id = %s and not paid", (cart,))
    if sql.rowcount == 0:
        return

    sql.execute(READ_STOCK, ("jasmine-tea", "rotterdam"))
    available = sql.fetchone()[0]
    sql.execute("update stock set has_sold = true")
    sql.execute("update stock set available = %s", (available - 1,))


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        with closing(psycopg2.connect(os.environ["DATABASE_URL"])) as db:
            sql = db.cursor()
            if self.path == "/carts":
                sql.execute("insert into carts default values returning id")
                cart = sql.fetchone()[0]
            else:
                cart = int(self.path.split("/")[2])
                checkout(sql, cart)
            db.commit()
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"id": cart}).encode())


ThreadingHTTPServer(("", int(os.environ["PORT"])), Handler).serve_forever()
