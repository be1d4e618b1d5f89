"""The test that a Frontrun user would write for the checkout in demos/races.

Run it in a copy of that directory. It exits with 1 if a cart can be ordered twice.
"""

import os
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from importlib import import_module
from pathlib import Path
from unittest.mock import patch

import frontrun
import psycopg2
from psycopg2.extensions import cursor

CART = 1

# The shop starts its server when it is imported.
with patch("http.server.ThreadingHTTPServer"), patch.dict(os.environ, PORT="0"):
    app = import_module("app")


@contextmanager
def transaction() -> Iterator[cursor]:
    with closing(psycopg2.connect(os.environ["DATABASE_URL"])) as db:
        yield db.cursor()
        db.commit()


def open_cart() -> None:
    with transaction() as sql:
        sql.execute("truncate carts, orders")
        sql.execute("insert into carts values (%s, 'open')", (CART,))


def check_out(_state: None) -> None:
    with transaction() as sql:
        app.checkout(sql, CART)


def has_one_order(_state: None) -> bool:
    with transaction() as sql:
        sql.execute("select count(*) from orders")
        return sql.fetchone() == (1,)


def main() -> None:
    with transaction() as sql:
        sql.execute("drop table if exists carts, orders")
        sql.execute(Path("schema.sql").read_text())
    result = frontrun.explore(setup=open_cart, workers=check_out, count=2, invariant=has_one_order)
    if result.property_holds:
        print(f"passed {result.num_explored} interleavings")
    else:
        print(result.explanation)
        sys.exit(1)


main()
