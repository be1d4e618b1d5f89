"""A service with a SQLite database and a JSON file, and one independent bug per endpoint."""

import json
import os
import smtplib
import sqlite3
import sys
import threading
import time
from contextlib import closing, contextmanager, nullcontext, suppress
from pathlib import Path

from server import FIXED, call, serve

DATA = Path(sys.argv[1])
FILE_LOCK = threading.Lock() if FIXED else nullcontext()
SYNC_LOCK = threading.Lock()
WORKERS = threading.Semaphore(3)


@contextmanager
def database(is_atomic=False):
    with closing(sqlite3.connect(DATA / "club.db", isolation_level=None)) as db:
        if is_atomic:
            db.execute("begin immediate")
        yield lambda query, *values: [row[0] for row in db.execute(query, values)]
        db.commit()


def post_login(_, name, password=None):
    return 200, {"token": f"token-of-{name}"}


def post_coupon(_, code, max_uses):
    with database() as sql:
        sql("insert or ignore into coupons values (?, ?)", code, max_uses)


def post_redeem(user, code):
    with database(FIXED) as sql:
        limit = sql("select allowed from coupons where code = ?", code)
        users = sql("select member from uses where code = ?", code)
        if not limit or user in users or len(users) >= limit[0]:
            return 409, {}
        sql("insert or ignore into uses values (?, ?)", code, user)


def post_enrol(_, name):
    with database(FIXED) as sql:
        if sql("select count(*) >= (select capacity from courses) from students") == [1]:
            return 409, {}
        sql("insert or ignore into students values (?)", name)


def read_votes():
    path = DATA / "votes.json"
    return json.loads(path.read_text()) if path.exists() else {}


def post_vote(_, poll):
    with FILE_LOCK:
        votes = read_votes()
        votes[poll] = votes.get(poll, 0) + 1
        draft = DATA / f"draft-{os.urandom(4).hex()}"
        draft.write_text(json.dumps(votes))
        draft.replace(DATA / "votes.json")


def get_votes(_, poll):
    return 200, {"votes": read_votes().get(poll, 0)}


def post_dues(_, key):
    """Only the provider's lost response makes this charge twice."""
    with database() as sql:
        sql("insert or ignore into dues values (?)", key)
    for _attempt in range(2):
        with suppress(OSError):
            return 200, call(os.environ["BANK"] + "/charges", key if FIXED else None, amount=5)
    return 502, {}


def post_message(_, text, key):
    with database() as sql:
        sql("insert or ignore into messages values (?, ?)", key if FIXED else None, text)


def post_rsvp(_, name):
    with nullcontext() if FIXED else suppress(sqlite3.Error), database() as sql:
        sql("insert or ignore into guests values (?)", name)


def post_invite(_, name):
    """Correct: it records that an email may have gone out, and never sends it again."""
    with database() as sql:
        if not sql("insert or ignore into invites values (?, 'failed') returning 1", name):
            return 409, {}
        with smtplib.SMTP(*os.environ["MAIL"].split(":"), "localhost", timeout=5) as smtp:
            smtp.sendmail("club@example.com", [f"{name}@example.com"], "Subject: Join us\r\n\r\n")
        sql("update invites set status = 'sent' where name = ?", name)


def post_payout(_, name):
    with database() as sql:
        sql("insert or ignore into payouts values (?, 0)", name)


def pay_out():
    while True:
        time.sleep(5)
        with suppress(OSError, sqlite3.Error), database() as sql:
            for name in sql("select name from payouts where not is_paid"):
                key = f"payout-{name}" if FIXED else None
                call(os.environ["BANK"] + "/transfers", key, to=name)
                sql("update payouts set is_paid = 1 where name = ?", name)


def post_statement(_, name):
    with database() as sql:
        sql("insert or ignore into statements values (?, 'queued')", name)


def print_statements():
    """Nobody picks up a job again that was running during a crash."""
    unfinished = "status <> 'done'" if FIXED else "status = 'queued'"
    while True:
        time.sleep(5)
        with suppress(OSError, sqlite3.Error), database() as sql:
            sql(os.environ.get("CLEAN_UP", "select 1"))
            for name in sql(f"select name from statements where {unfinished}"):
                sql("update statements set status = 'running' where name = ?", name)
                call(os.environ["BANK"] + "/statements", name, to=name)
                last = os.environ.get("LAST_STATUS", "done")
                sql("update statements set status = ? where name = ?", last, name)


def post_collection(_, name):
    with database() as sql:
        ready = "name = ? and status = 'processing'"
        if not sql(f"update statements set status = 'Picked-up' where {ready} returning 1", name):
            return 409, {}


@contextmanager
def worker():
    if not WORKERS.acquire(timeout=float(os.environ.get("POOL_TIMEOUT", "1e6"))):
        raise TimeoutError
    try:
        yield
    finally:
        WORKERS.release()


def post_member(_):
    with worker():
        return 200, {}


def post_badge(_, name):
    """Calls its own service while it has one of the workers."""
    with nullcontext() if FIXED else worker():
        with database() as sql:
            sql("insert or replace into guests values (?)", name)
        call(f"http://localhost:{os.environ['PORT']}/member", timeout=None)


def post_donation(_, name):
    with nullcontext() if FIXED else suppress(OSError):
        call(os.environ["BANK"] + "/charges", name, amount=5)
    with database() as sql:
        sql("insert or ignore into dues values (?)", name)


def post_address(_, name):
    """Correct: looking up an address again does no harm."""
    call(os.environ["BANK"] + "/geocode", street="Main Street")
    with database() as sql:
        sql("insert or ignore into guests values (?)", name)


def post_sync(_):
    """Correct: it waits for its turn only once, and otherwise sheds the load."""
    for _attempt in range(2):
        if SYNC_LOCK.acquire(blocking=False):
            try:
                return 200, call(os.environ["BANK"] + "/geocode", street="High Street")
            finally:
                SYNC_LOCK.release()
        time.sleep(1)
    return 503, {}


def post_loan(_, name):
    with database() as sql:
        sql("insert or ignore into loans values (?, ?, 0)", name, time.time())


def post_visit(_, name):
    with database() as sql:
        sql("insert or ignore into payouts values (?, 0)", name)


def remind():
    """Correct: its work for a loan comes long after that request, during those of other steps."""
    while True:
        time.sleep(2)
        with suppress(OSError, sqlite3.Error), database(is_atomic=True) as sql:
            sql("update payouts set is_paid = 1 where not is_paid")
            sql("update loans set is_due = 1 where not is_due and at < ?", time.time() - 14)


def post_note(user, text):
    with database() as sql:
        sql("insert into notes values (?, ?)", user, text)


def get_seats(_):
    with database() as sql:
        taken = sql("select number from seats")
    return 200, [number for number in range(100, 900) if number not in taken][:3]


def post_seat(_, number, name):
    with database(is_atomic=True) as sql:
        if FIXED and sql("select 1 from seats where number = ?", number):
            return 409, {}
        sql("insert into seats values (?, ?)", number, name)


def get_card(_, name):
    """Each load counts as a view, which is fine, and orders another card, which is not."""
    with database() as sql:
        sql("insert into views values (?)", name)
    call(os.environ["BANK"] + "/statements", name if FIXED else None, to=name)


def get_rate(_):
    with suppress(OSError):
        return 200, call(os.environ["BANK"] + "/rates", timeout=0.3 if FIXED else 20)
    return 503, {}


if job := os.environ.get("JOB"):
    threading.Thread(target=globals()[job], daemon=True).start()
serve(globals())
