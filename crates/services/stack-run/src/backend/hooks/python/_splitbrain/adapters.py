"""Patches for the libraries that move work between tasks, applied when the program imports them.

An unknown library's task may serve a queue, and then has nothing to do with the line that happened
to start it. Such a task is not linked to its creator, so its calls get no source line.
"""

from __future__ import annotations

import sys

from . import channel, debugger, signals
from .callers import MarkedCoroutine, marker_for, walk

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from types import FrameType
    from typing import Any

# The modules whose coroutines only work for the code that called them.
DRIVERS = (
    "aiohttp.client",
    "asyncpg.",
    "django.db.",
    "httpx.",
    "psycopg.",
    "redis.asyncio.client",
    "redis.asyncio.connection",
    "sqlalchemy.",
)
# The modules that only pass work on.
SCHEDULERS = ("asyncio.", "asgiref.", "concurrent.futures.", "_splitbrain.")
# Their functions that start a task in order to wait for it.
COMBINATORS = ("gather", "shield", "wait_for")


def install() -> None:
    loader_class = sys.modules["_frozen_importlib_external"].SourceFileLoader
    original = loader_class.__init__

    def __init__(loader: Any, fullname: str, path: str) -> None:
        def exec_module(module: object) -> None:
            type(loader).exec_module(loader, module)
            adapt(fullname, module)

        original(loader, fullname, path)
        if fullname in ADAPTERS:
            loader.exec_module = exec_module

    loader_class.__init__ = __init__
    for name in ADAPTERS.keys() & sys.modules.keys():
        adapt(name, sys.modules[name])


def adapt(name: str, module: object) -> None:
    try:
        ADAPTERS[name](module)
    except (AttributeError, KeyError, TypeError):
        # The program must still run with a version of the library that we do not know.
        pass


def wrap(owner: type, name: str, wrapper: Callable[..., Any]) -> None:
    """Replaces a method. The wrapper gets the original as its first argument."""
    original = getattr(owner, name)

    def method(*args: object, **kwargs: object) -> Any:
        return wrapper(original, *args, **kwargs)

    setattr(method, "__wrapped__", original)
    setattr(owner, name, method)


def callers() -> Iterator[FrameType]:
    """The stack that called a wrapped method. It is empty if a thread or greenlet starts there."""
    return walk(sys._getframe(2).f_back)


def is_in(modules: tuple[str, ...], frame: FrameType) -> bool:
    return str(frame.f_globals.get("__name__")).startswith(modules)


def is_installed(frame: FrameType) -> bool:
    return "-packages/" in frame.f_code.co_filename


def works_for_creator(coroutine: object) -> bool:
    frame = getattr(coroutine, "cr_frame", None)
    if frame is None:
        return hasattr(coroutine, "throw") and type(coroutine).__module__.startswith(DRIVERS)
    if is_in(DRIVERS, frame):
        return True
    for caller in walk(sys._getframe(1)):
        if not is_in(SCHEDULERS, caller):
            break
        if caller.f_code.co_name in COMBINATORS:
            return not is_installed(frame)
    return False


def create_task(original: Any, loop: object, coro: object, *args: object, **kwargs: object) -> Any:
    signals.announce_tasks()
    if works_for_creator(coro):
        coro = MarkedCoroutine(coro, marker_for(callers()))
    return original(loop, coro, *args, **kwargs)


def submit(original: Any, executor: object, /, *args: object, **kwargs: object) -> Any:
    frames = list(callers())
    caller = next((it for it in frames if not is_in(SCHEDULERS, it)), None)
    if args and caller and (is_in(DRIVERS, caller) or not is_installed(caller)):
        args = (marker_for(frames), *args)
    return original(executor, *args, **kwargs)


def run_loop(original: Any, loop: object) -> Any:
    """uvloop has no Python frames, so the supervisor cuts stacks at this function."""
    return original(loop)


def adapt_uvloop(module: Any) -> None:
    wrap(module.Loop, "run_forever", run_loop)
    wrap(module.Loop, "create_task", create_task)


def switch(original: Any, greenlet: Any, /, *args: object, **kwargs: object) -> Any:
    """SQLAlchemy runs synchronous code in a greenlet, which hands its I/O back to the task."""
    result = original(greenlet, *args, **kwargs)
    frames = list(walk(greenlet.gr_frame))
    if all(is_in(DRIVERS, it) for it in frames) or not hasattr(result, "cr_frame"):
        return result
    return MarkedCoroutine(result, marker_for([*frames, *callers()]))


def adapt_sqlalchemy(_: object) -> None:
    for subclass in sys.modules["greenlet"].greenlet.__subclasses__():
        if subclass.__module__.startswith("sqlalchemy."):
            wrap(subclass, "switch", switch)
            wrap(subclass, "throw", switch)


def populate(original: Any, registry: Any, *args: object, **kwargs: object) -> None:
    """Finds the package that defines most of a Django site's models, such as `oscar`."""
    original(registry, *args, **kwargs)
    models = [model for app in registry.all_models.values() for model in app.values()]
    packages = [model.__module__.partition(".")[0] for model in models]
    packages = [name for name in packages if name != "django"]
    for name in set(packages):
        if 2 * packages.count(name) > len(packages):
            for directory in getattr(sys.modules.get(name), "__path__", ()):
                channel.send("application", directory=str(directory))


ADAPTERS: dict[str, Callable[[Any], None]] = {
    "asyncio.base_events": lambda it: wrap(it.BaseEventLoop, "create_task", create_task),
    "concurrent.futures.thread": lambda it: wrap(it.ThreadPoolExecutor, "submit", submit),
    "django.apps.registry": lambda it: wrap(it.Apps, "populate", populate),
    "gevent": lambda _: signals.announce_tasks(),
    "pdb": lambda it: setattr(it, "set_trace", debugger.stop),
    "sqlalchemy.ext.asyncio": adapt_sqlalchemy,
    "uvloop": adapt_uvloop,
}
