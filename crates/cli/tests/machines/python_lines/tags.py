"""Lets each call carry the line that splitbrain should find for it."""

import sys


def tag(name: str) -> str:
    return f"{name}@{sys._getframe(1).f_lineno}"
