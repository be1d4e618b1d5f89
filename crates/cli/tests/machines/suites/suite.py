"""Runs the named tests of app.py on four threads: suite.py TEST..."""

import json
import os
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

PASSWORD = "Kq7-planted-Zp2"


def post(path, token="", **body):
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    request = Request(os.environ["BASE_URL"] + path, json.dumps(body).encode(), headers)
    return json.load(build_opener(ProxyHandler({})).open(request, timeout=120))


def new_user():
    email = f"{uuid.uuid4().hex[:8]}@example.com"
    post("/users", email=email, password=PASSWORD)
    return post("/login", email=email, password=PASSWORD)["token"]


def admin():
    return post("/login", email="admin@example.com", password="Adm1n-first")["token"]


def add_note(token):
    fields = {"kind": "text"} if os.path.exists("v2") else {}
    return post("/notes", token, title="Buy milk", **fields)["id"]


def notes():
    token = new_user()
    for _ in range(3):
        add_note(token)


def many_notes():
    token = new_user()
    for _ in range(150):
        add_note(token)


def slow_comment():
    token = new_user()
    note = add_note(token)
    time.sleep(2.5)
    post(f"/notes/{note}/comments", token)


def bonus():
    post("/bonus", new_user())


def ban_after_bonus(**bonus):
    token = new_user()
    post("/bonus", token, **bonus)
    with suppress(HTTPError):
        post("/ban", token)


def ban_after_large_bonus():
    ban_after_bonus(amount=20)


def late_bonus():
    many_notes()
    bonus()


def admin_tasks():
    token = admin()
    post("/bonus", token)
    post("/verify", token, response=post("/challenge", token)["code"][::-1])
    post("/password", token, new_password="Adm1n-second")


def failing():
    raise AssertionError("this test fails")


with ThreadPoolExecutor(4) as pool:
    results = [pool.submit(globals()[name]) for name in sys.argv[1:]]
sys.exit(any(result.exception() for result in results))
