"""A set over HTTP, with a thread for each connection, and SQLite."""

import http.server
import sqlite3
import uuid


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        body = self.rfile.read(int(self.headers["content-length"]))
        db = sqlite3.connect("db")
        # With less, SQLite does not sync the removal of its journal, and may lose the last commit.
        db.execute("pragma synchronous = extra")
        with db:
            db.execute("create table if not exists s (e)")
            db.executemany("insert into s values (?)", [[int(it)] for it in body.split()])
        text = "\n".join(str(row[0]) for row in db.execute("select e from s")).encode()
        db.close()
        self.send_response(200)
        self.send_header("content-length", len(text))
        self.send_header("chance", f"{uuid.uuid4()} {set('abcd')} {id(self)}")
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, *_):
        pass


http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()
