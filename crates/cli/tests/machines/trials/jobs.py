"""Calls a provider at 02:30 local time. FIXED=1 also catches up, and runs on one instance only."""

import os
import time
from datetime import datetime

from server import FIXED, call

done = datetime.now().date()
while True:
    time.sleep(1)
    now = datetime.now()
    is_due = (now.hour, now.minute) >= (2, 30) if FIXED else (now.hour, now.minute) == (2, 30)
    is_my_turn = not FIXED or os.environ["INDEX"] == "0"
    is_day_off = now.weekday() == int(os.environ.get("DAY_OFF", "-1"))
    if is_due and is_my_turn and not is_day_off and done != now.date():
        done = now.date()
        call(os.environ["BANK"] + "/statements", day=str(done))
        if now.day == 1:
            call(os.environ["BANK"] + "/statements", month=now.month, kind="summary")
