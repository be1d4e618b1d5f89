"""Checks the stock before it sells an item, without locking the row."""

import os
import sys

import pymysql
from web import serve


def place_order(order: str) -> None:
    host, port = os.environ["DB"].split(":")
    with pymysql.connect(
        host=host, port=int(port), user="root", database="app", ssl_disabled=True
    ) as db:
        run = db.cursor().execute
        lock = " for update" if "--fixed" in sys.argv else ""
        if not run("select 1 from products where id = 1 and stock > 0" + lock):
            raise LookupError("sold out")
        run("update products set stock = stock - 1 where id = 1")
        run("insert into orders (ref, receipt) values (%s, %s)", [order, os.urandom(4)])
        db.commit()


serve(place_order)
