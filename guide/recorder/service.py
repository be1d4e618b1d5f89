"""What the code of a service can use. Each call becomes an arrow of the figure."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Protocol

# The status and the body of an HTTP answer.
Answer = tuple[int, Any]


@dataclass
class Request:
    """An HTTP request. Its body is JSON."""

    method: str
    path: str
    body: Any = None
    headers: dict[str, str] = field(default_factory=dict)


@dataclass
class Result:
    """The rows of a statement, and the number of rows that it has returned or changed."""

    rows: list[tuple[Any, ...]]
    count: int


class Failure(Exception):
    """`code` is an SQLSTATE, Redis' first word, or `timeout`, `refused` or `reset`."""

    def __init__(self, code: str, text: str) -> None:
        super().__init__(text)
        self.code = code


class Caller(Protocol):
    """The request or the job that runs at the moment."""

    def sql(self, at: str, text: str, values: tuple[object, ...]) -> Result: ...
    def redis(self, at: str, words: list[str]) -> Any: ...
    def http(self, at: str, request: Request, timeout: float) -> Answer: ...
    def until(self, condition: Callable[[], bool], timeout: float) -> bool: ...
    def note(self, text: str) -> None: ...
    def env(self, name: str) -> str: ...
    def now(self) -> float: ...


caller: Caller


def sql(text: str, *values: object, at: str = "db") -> Result:
    """Sends a statement, with a value for each `%s`. Without `BEGIN`, it commits by itself."""
    return caller.sql(at, text, values)


def redis(*words: object, at: str = "redis") -> Any:
    return caller.redis(at, [str(word) for word in words])


def http(at: str, request: Request, timeout: float = float("inf")) -> Answer:
    return caller.http(at, request, timeout)


def until(condition: Callable[[], bool], timeout: float = float("inf")) -> bool:
    """Lets other requests run until the condition holds. Returns False after the timeout.

    The condition runs outside the request, so it cannot call the other functions here.
    """
    return caller.until(condition, timeout)


def sleep(seconds: float) -> None:
    until(lambda: False, seconds)


def now() -> float:
    """The seconds that have passed in the script."""
    return caller.now()


def env(name: str) -> str:
    """A setting from an `env` step, or an empty string. Settings survive a crash."""
    return caller.env(name)


def note(text: str) -> None:
    """Shows a line of the service's log."""
    caller.note(text)
