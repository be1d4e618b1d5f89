"""Links work in another task, thread or greenlet to the code that asked for it.

The work runs inside a marker: a function whose name stands for the stack of its callers. The
supervisor replaces the marker's frame with that stack.
"""

from __future__ import annotations

from . import channel

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator
    from types import FrameType
    from typing import Any

    Marker = Callable[..., Any]

_markers: dict[tuple[channel.Frame, ...], Marker] = {}


class MarkedCoroutine:
    """Runs each step of a coroutine inside a marker."""

    def __init__(self, coroutine: Any, marker: Marker) -> None:
        self.coroutine, self.marker = coroutine, marker

    def send(self, value: object = None) -> Any:
        return self.marker(self.coroutine.send, value)

    def throw(self, *error: object) -> Any:
        return self.marker(self.coroutine.throw, *error)

    def close(self) -> None:
        self.coroutine.close()

    def __await__(self) -> MarkedCoroutine:
        return self

    def __getattr__(self, name: str) -> Any:
        return getattr(self.coroutine, name)

    __iter__ = __await__
    __next__ = send


def marker_for(frames: Iterable[FrameType]) -> Marker:
    def marker(function: Marker, /, *args: object, **kwargs: object) -> Any:
        return function(*args, **kwargs)

    stack = tuple(map(channel.describe, frames))
    if stack not in _markers:
        # A counter would give the same name to different stacks after a fork.
        name = f"<callers {hash(stack):x}>"
        marker.__code__ = marker.__code__.replace(co_name=name)
        channel.send_stack("callers", stack, marker=name)
        _markers[stack] = marker
    return _markers[stack]


def walk(frame: FrameType | None) -> Iterator[FrameType]:
    while frame:
        yield frame
        frame = frame.f_back
