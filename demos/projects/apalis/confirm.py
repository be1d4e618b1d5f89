"""Delays one response, so that a push times out just before another push on the same storage."""

import sys

sys.path.append("../shared")
from deployment import Deployment
from loopback import FAULT, App, Redis, start, verdict

shop = Deployment(Redis())
start("apalis-app worker", REDIS_URL=shop.db.url)
app = App("apalis-app --gifts")
# On a busy machine, a cold push can time out even without a fault.
app.order("warm-up")
shop.ship(app, "first")

if FAULT:
    shop.proxy.delay_response(0.25)
assert app.order("second") == 200
shop.ship(app, "third")

if shop.ships("second", 10):
    verdict(False, "the task ran")
verdict(True, "push returned Ok, but the task never ran, although a later one did")
