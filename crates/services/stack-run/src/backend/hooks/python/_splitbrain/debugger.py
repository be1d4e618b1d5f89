"""Runs pdb on the user's terminal, while simulated time stands still."""

from __future__ import annotations

import os
import sys

from . import channel

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

_is_enabled = os.environ.get("SPLITBRAIN_DEBUG") == "1"


class Terminal:
    encoding = "utf-8"

    def readline(self) -> str:
        return channel.read_line()

    def write(self, text: str) -> int:
        for start in range(0, len(text), 1 << 16):
            channel.send("print", text=text[start : start + (1 << 16)])
        return len(text)

    def flush(self) -> None:
        pass

    def isatty(self) -> bool:
        return False


def stop(*_args: object, **_kwargs: object) -> None:
    """Replaces breakpoint() and pdb.set_trace(). Without a terminal, the program just continues."""
    if _is_enabled:
        sys.settrace(None)
        with channel.Frozen():
            debugger = create_debugger()
        debugger.set_trace(sys._getframe(1))


def create_debugger() -> Any:
    import pdb

    class Debugger(pdb.Pdb):
        def reset(self) -> None:
            with channel.Frozen():
                super().reset()

        def interaction(self, *args: Any, **kwargs: Any) -> None:
            with channel.Frozen():
                if _is_enabled:
                    super().interaction(*args, **kwargs)
                if not _is_enabled:
                    self.clear_all_breaks()
                    self.set_continue()

        def do_quit(self, arg: str) -> bool:
            """Let the run finish without stopping again."""
            global _is_enabled
            _is_enabled = False
            channel.send("quit")
            return True

        do_q = do_exit = do_EOF = do_quit

    terminal: Any = Terminal()
    skip = ["_splitbrain.*"]
    return Debugger(stdin=terminal, stdout=terminal, skip=skip, nosigint=True, readrc=False)
