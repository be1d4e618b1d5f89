import sqlite3
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

SCHEMA = """
create table if not exists posts (id integer primary key, likes integer);
create table if not exists comments (text text);
insert or ignore into posts values (1, 0);
"""


def like(db):
    [(count,)] = db.execute("select likes from posts").fetchall()
    db.execute("update posts set likes = ?", (count + 1,))


def comment(db):
    db.execute("insert into comments values (?)", ("first",))


class Blog(BaseHTTPRequestHandler):
    def do_POST(self):
        with closing(sqlite3.connect("/data/blog.db")) as db, db:
            globals()[self.path[1:]](db)
        self.send_response_only(200)
        self.end_headers()


sqlite3.connect("/data/blog.db").executescript(SCHEMA)
ThreadingHTTPServer(("", 8000), Blog).serve_forever()
