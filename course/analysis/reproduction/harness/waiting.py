"""Timers and durations."""

from __future__ import annotations

import asyncio
import math
import re
import time
from collections.abc import Callable

# How long a server may take to start, and a fault may wait for its call.
START_SECONDS = 20


async def wait_until(condition: Callable[[], bool], seconds: float = math.inf) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        await asyncio.sleep(0.02)
    return True


def later(seconds: float, action: Callable[[], None]) -> None:
    asyncio.get_running_loop().call_later(seconds, action)


def seconds_in(duration: str) -> float:
    units = {"ms": 0.001, "s": 1, "m": 60, "h": 3600}
    parts = re.findall(r"([\d.]+) *(ms|s|m|h)", duration)
    return sum(float(number) * units[unit] for number, unit in parts)
