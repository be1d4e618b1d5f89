"""The description of a test, which reproduce.py fills in."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

Table = dict[str, Any]


class CannotRun(Exception):
    """The test says nothing about the library."""


@dataclass
class Call:
    """The nth request that has all the `words`, and follows the words in `preceded_by`."""

    caller: str
    callee: str
    words: list[str]
    nth: int = 1
    preceded_by: list[str] = field(default_factory=list)


@dataclass
class Fault:
    """A fault that starts at a request, at a response, or after `at` seconds."""

    kind: str
    seconds: float
    # "caller", "callee" or "link" of the call, unless it hits machines or the links between them.
    target: str = ""
    machines: list[str] = field(default_factory=list)
    between: list[list[str]] = field(default_factory=list)
    both_ways: bool = True
    forever: bool = False
    request: Call | None = None
    response: Call | None = None
    at: float = 0
    # What the trigger counts from: "start", "previous fault" or "recovery".
    after: str = "start"


@dataclass
class Test:
    machines: dict[str, Table]
    clients: dict[str, Table]
    faults: list[Fault]
    checks: dict[str, Table] = field(default_factory=dict)
    setup: dict[str, Table] = field(default_factory=dict)
    env: dict[str, str] = field(default_factory=dict)
    # How many requests each client sent in the simulation. The first attempt sends no more.
    request_limits: dict[str, int] = field(default_factory=dict)
    # Whether requests that keep failing after the faults count as the failure.
    must_recover: bool = False
    # Whether the programs avoid the bug when WORKAROUND is set.
    has_workaround: bool = False
