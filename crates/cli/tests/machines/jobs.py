"""jobs.py DATABASE [PORT]: a service that queues jobs, or a worker that loses one if it crashes."""

import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import urlsplit

import psycopg2

db = psycopg2.connect(sys.argv[1])
db.autocommit = True
sql = db.cursor()


class Service(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        name = urlsplit(self.path).path[1:]
        sql.execute("insert into jobs (name) values (%s) returning id", (name,))
        self.send_response_only(204)
        self.end_headers()


if len(sys.argv) > 2:
    HTTPServer(("", int(sys.argv[2])), Service).serve_forever()
while True:
    time.sleep(0.2)
    sql.execute("select id from jobs where taken is null order by id")
    for job in sql.fetchall():
        sql.execute("update jobs set taken = true where id = %s", job)
        sql.execute("insert into sent values (%s)", job)
