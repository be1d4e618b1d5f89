"""Stores each order, and ships it in the background."""

import time
from queue import Queue
from threading import Thread

import db
from server import serve

jobs: Queue[str] = Queue()


def place(order: str) -> None:
    db.execute("insert into orders values (%s) on conflict do nothing", order)
    jobs.put(order)


def ship() -> None:
    while True:
        order = jobs.get()
        time.sleep(0.01)
        db.execute_with_retries("update orders set shipped = true where id = %s", order)


Thread(target=ship, daemon=True).start()
serve(place)
