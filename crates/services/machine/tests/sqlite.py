"""Changes a database at random, and prints its rows whenever a line arrives on stdin."""

import json
import random
import sqlite3
import sys

path, journal_mode, page_size, encoding, seed = sys.argv[1:]
rng = random.Random(int(seed))
db = sqlite3.connect(path, isolation_level=None)
db.executescript(f"""
    pragma page_size = {page_size};
    pragma encoding = '{encoding}';
    pragma journal_mode = {journal_mode};
    pragma synchronous = off;
    pragma cache_size = 5;
    create table "odd ""name" ( -- a comment, with (parentheses
        [an id] INTEGER primary key, `key` text unique check (`key` not in ('a,b', ')')),
        twice as (`key` || `key`), value /* , no column */, n decimal(10, 2) default -1
    );
    create table pairs (value, n, `key`, primary key (`key` desc, n)) without rowid;
    create table plain (`key`, value, n);
""")
TABLES = ['"odd ""name"', "pairs", "plain"]


def value():
    return rng.choice([
        None, rng.randrange(-3, 3), rng.randrange(-2**63, 2**63), rng.randrange(2**40), 0.5,
        "é" * rng.randrange(50), "x" * rng.randrange(9000), rng.randbytes(rng.randrange(9)),
    ])


def change():
    table, key = rng.choice(TABLES), f"k{rng.randrange(400)}"
    kind = rng.randrange(100)
    if kind < 60:
        row = (key, value(), rng.randrange(2, 100))
        db.execute(f"insert or replace into {table} (`key`, value, n) values (?, ?, ?)", row)
    elif kind < 85:
        # This keeps the length of the row, so only its last overflow page may be written.
        db.execute(f"update or ignore {table} set n = n % 90 + 3 where `key` = ?", (key,))
    elif kind < 99:
        db.execute(f"delete from {table} where `key` = ?", (key,))
    else:
        db.execute(f"delete from {table} where `key` like 'k1%'")


def rows():
    tables = {}
    for table in TABLES:
        cursor = db.execute(f"select * from {table}")
        names = [column[0] for column in cursor.description]
        tables[table.strip('"').replace('""', '"')] = [
            {
                name: it.hex().upper() if isinstance(it, bytes) else it
                for name, it in zip(names, row, strict=True)
                if name != "twice"
            }
            for row in cursor
        ]
    return tables


for _ in range(900):
    change()
committed = rows()
for line in sys.stdin:
    if db.in_transaction:
        db.execute(rng.choice(["commit", "rollback"]))
    if line.strip() == "vacuum":
        db.execute("vacuum")
    for _ in range(rng.choice([1, 1, 30])):
        change()
    committed = rows()
    if line.strip() == "unfinished":
        db.execute("begin")
        for _ in range(60):
            change()
    print(json.dumps(committed), flush=True)
