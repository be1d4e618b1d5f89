import json
import os
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2
from psycopg2.extensions import cursor

def create_cart(sql: cursor) -> tuple[int, object]:
    sql.execute("insert into carts (status) values ('open') returning id")
    return 201, {"id": sql.fetchall()[0][0]}

def checkout(sql: cursor, cart: int) -> tuple[int, object]:
    sql.execute("select status from carts where id = %s", (cart,))
    if sql.fetchone() != ("open",):
        return 409, {"error": "this cart is not open"}
    sql.execute("insert into orders (cart_id) values (%s)", (cart,))
    sql.execute("update carts set status = 'ordered' where id = %s", (cart,))
    return 201, {"status": "ordered"}

class Shop(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        with closing(psycopg2.connect(os.environ["DATABASE_URL"])) as db:
            match self.path.split("/")[1:]:
                case ["carts"]:
                    status, body = create_cart(db.cursor())
                case ["carts", cart, "checkout"]:
                    status, body = checkout(db.cursor(), int(cart))
                case _:
                    status, body = 404, {"error": "not found"}
            db.commit()
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Shop).serve_forever()
