"""Messages to the supervisor, which take no simulated time."""

from __future__ import annotations

from posix import read, write

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterable
    from types import FrameType

    # A file, a line and a function. In a stack, the innermost frame comes first.
    Frame = tuple[str, int, str]

DESCRIPTOR = 1999999
ESCAPES = {code: f"\\u{code:04x}" for code in [*range(32), *b'"\\']}


class Frozen:
    """Stops the simulated clock in a `with` block."""

    def __enter__(self) -> None:
        send("freeze")

    def __exit__(self, *_: object) -> None:
        send("thaw")


def send(kind: str, **fields: object) -> None:
    write(DESCRIPTOR, to_json(dict(type=kind, **fields)).encode(errors="replace") + b"\n")


def send_stack(kind: str, stack: Iterable[Frame], **fields: object) -> None:
    send(kind, frames=[dict(zip(("file", "line", "function"), it)) for it in stack], **fields)


def read_line() -> str:
    return read(DESCRIPTOR, 1 << 16).decode(errors="replace")


def describe(frame: FrameType) -> Frame:
    return frame.f_code.co_filename, max(frame.f_lineno or 0, 0), frame.f_code.co_name


def to_json(value: object) -> str:
    if isinstance(value, dict):
        return "{" + ",".join(f'"{key}":{to_json(it)}' for key, it in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(to_json, value)) + "]"
    return f'"{value.translate(ESCAPES)}"' if isinstance(value, str) else str(value).lower()
