"""The two signals with which the supervisor asks for stacks."""

from __future__ import annotations

import faulthandler

from . import channel, waiting

DUMP_STACK = 16  # SIGSTKFLT
LIST_TASKS = 30  # SIGPWR

_signal = __import__("_signal")
_set_handler = _signal.signal
_is_attached = False
_has_tasks = False


def install() -> None:
    global _is_attached
    faulthandler.register(DUMP_STACK, channel.DESCRIPTOR, all_threads=False)
    _set_handler(LIST_TASKS, waiting.report)
    set_handler.__doc__ = _set_handler.__doc__
    setattr(_signal, "signal", set_handler)
    _is_attached = True
    channel.send("python", has_tasks=False)


def announce_tasks() -> None:
    global _has_tasks
    if _is_attached and not _has_tasks:
        _has_tasks = True
        channel.send("python", has_tasks=True)


def set_handler(number: int, handler: object) -> object:
    global _is_attached
    # The supervisor must never trigger one of the program's own handlers.
    if number in (DUMP_STACK, LIST_TASKS) and callable(handler):
        _is_attached = False
        channel.send("detach")
    return _set_handler(number, handler)
