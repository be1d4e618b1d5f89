"""A signup service. Its argument says how a new user gets their side effect."""

import json, os, psycopg2, smtplib, socket, sys, threading
from contextlib import closing, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

MODE = sys.argv[1]
has_work = threading.Event()

def sql(query: str, *values: object) -> list[tuple]:
    with closing(psycopg2.connect(os.environ["DB"])) as db, db, db.cursor() as cursor:
        cursor.execute(query, values)
        return cursor.fetchall()

def welcome(email: str) -> None:
    with smtplib.SMTP(os.environ["MAIL"], local_hostname="app", timeout=3) as mail:
        mail.sendmail("shop@site.test", email, "Subject: Welcome\n\nHello")
    sql("update users set status = 'welcomed' where email = %s returning id", email)

def enqueue(user: int) -> None:
    host, port = os.environ["QUEUE"].split(":")
    job = json.dumps({"type": "index", "user": user, "attempts": 3})
    with socket.create_connection((host, int(port)), 3) as queue:
        queue.sendall(f"*3\r\n$5\r\nLPUSH\r\n$4\r\njobs\r\n${len(job)}\r\n{job}\r\n".encode())
        queue.recv(99)

def relay() -> None:
    """The users table doubles as the outbox."""
    while True:
        has_work.wait(20)
        has_work.clear()
        for (email,) in sql("select email from users where status = %s", STATE):
            with suppress(OSError):
                welcome(email)

def sign_up(email: str) -> None:
    insert = "insert into users (email) values (%s) on conflict do nothing returning id"
    for (user,) in sql(insert, email):
        try:
            if MODE == "job":
                enqueue(user)
            elif MODE != "confirm":
                welcome(email)
        except OSError:
            if MODE == "cancel":
                sql("update users set status = 'cancelled' where id = %s returning id", user)

class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        email = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["email"]
        if self.path == "/signup":
            sign_up(email)
        elif self.path == "/confirm":
            sql("update users set status = 'confirmed' where email = %s returning id", email)
            has_work.set()
        elif sql("select id from users where email = %s and status = 'new'", email):
            welcome(email)
        self.send_response_only(200)
        self.end_headers()

if STATE := {"outbox": "new", "confirm": "confirmed"}.get(MODE):
    threading.Thread(target=relay).start()
ThreadingHTTPServer(("0.0.0.0", int(os.environ["PORT"])), Handler).serve_forever()
