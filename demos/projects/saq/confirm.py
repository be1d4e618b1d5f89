"""Loses one job delivery, and then restarts the worker while its sweeper is recovering the job."""

import sys

sys.path.append("../shared")
from deployment import Deployment
from loopback import FAULT, App, Redis, start, verdict, wait_for

SWEEP_LOCK = "saq:default:sweep"

shop = Deployment(Redis())
# The sweeper also aborts a job that a healthy worker has only just fetched, which is likely when
# the worker starts. Holding its lock until the delivery is lost leaves it only one job to find.
shop.db.query(f"set {SWEEP_LOCK} 1")
worker = start("saq tasks.settings")
app = App("python3 app.py")
shop.ship(app, "first")

# The control run loses this response too, to show that an undisturbed sweep recovers the job.
shop.proxy.lose_response("second")
assert app.order("second") == 200
wait_for("the delivery to be lost", lambda: not shop.proxy.lost)
shop.db.query(f"del {SWEEP_LOCK}")
wait_for("the sweep", lambda: shop.db.query("llen saq:default:active") == "0")

if FAULT:
    worker.terminate()
    worker.wait()
    start("saq tasks.settings")
shop.ship(app, "third")

if shop.ships("second", 30):
    verdict(False, "the sweeper retried the job")
assert shop.db.query("exists saq:default:queued saq:default:active saq:default:incomplete") == "0"
verdict(True, "the job never ran, and is no longer queued, active or incomplete")
