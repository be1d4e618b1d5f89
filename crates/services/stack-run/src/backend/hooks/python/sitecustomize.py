"""Loads splitbrain's hook, and then the sitecustomize module that this one hides.

Every version of Python must be able to parse this file.
"""

import os
import sys


def _load_hook():
    # type: () -> None
    known = set(sys.modules)
    os.write(1999999, b'{"type":"freeze"}\n')
    try:
        import _splitbrain

        _splitbrain.install()
    finally:
        # The program's own imports should take as long as they do without the hook.
        if "__future__" not in known:
            sys.modules.pop("__future__", None)
        os.write(1999999, b'{"type":"thaw"}\n')


def _load_next():
    # type: () -> None
    sys.path[:] = [entry for entry in sys.path if entry != os.path.dirname(__file__)]
    this = sys.modules.pop(__name__)
    try:
        __import__("sitecustomize")
    except ImportError as error:
        if getattr(error, "name", "sitecustomize") != "sitecustomize":
            raise
    finally:
        sys.modules.setdefault(__name__, this)


try:
    if sys.version_info >= (3, 9) and sys.implementation.name == "cpython":
        _load_hook()
finally:
    _load_next()
