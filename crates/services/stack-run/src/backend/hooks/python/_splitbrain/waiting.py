"""Reports where asyncio's tasks and gevent's greenlets are waiting."""

from __future__ import annotations

import gc
import sys

from . import channel
from .callers import MarkedCoroutine, walk

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterator
    from typing import Any

# The attributes with the frame of a coroutine or generator, and with what it is waiting for.
LINKS = {
    "coroutine": ("cr_frame", "cr_await"),
    "generator": ("gi_frame", "gi_yieldfrom"),
    "async_generator": ("ag_frame", "ag_await"),
}
WRAPPERS = ("coroutine_wrapper", "async_generator_asend", "async_generator_athrow")


def report(*_: object) -> None:
    with channel.Frozen():
        try:
            for number, stack in enumerate(sorted(stacks())):
                channel.send_stack("waiting", stack, id=number)
        except Exception:
            # A signal handler's exception would be raised in the program.
            pass


def stacks() -> Iterator[list[channel.Frame]]:
    task = getattr(sys.modules.get("asyncio"), "Task", ())
    greenlet = getattr(sys.modules.get("gevent.hub"), "RawGreenlet", ())
    # `isinstance` would evaluate lazy proxies, such as Django's `request.user`.
    for it in gc.get_objects():
        if issubclass(type(it), greenlet):
            yield [channel.describe(frame) for frame in walk(it.gr_frame)]
        # A running task is already part of its thread's stack.
        elif issubclass(type(it), task) and not getattr(it.get_coro(), "cr_running", False):
            yield [] if it.done() else list(await_chain(it.get_coro()))[::-1]


def await_chain(awaited: Any) -> Iterator[channel.Frame]:
    while True:
        kind = type(awaited).__name__
        if isinstance(awaited, MarkedCoroutine):
            yield __file__, 0, awaited.marker.__code__.co_name
            awaited = awaited.coroutine
        elif kind in WRAPPERS:
            awaited = gc.get_referents(awaited)[0]
        elif kind in LINKS:
            frame, awaited = (getattr(awaited, name) for name in LINKS[kind])
            if frame:
                yield channel.describe(frame)
        else:
            return
