"""Helps the supervisor to find source lines, and connects breakpoint() to the user's terminal.

Importing a module here would change the program's timing, and could defeat gevent's patches or
hide a module of the user's. So the hook only imports what is built in or already loaded.
"""

import sys

from . import adapters, debugger, signals


def install() -> None:
    sys.breakpointhook = debugger.stop
    adapters.install()
    signals.install()
