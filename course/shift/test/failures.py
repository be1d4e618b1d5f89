"""Failures that hit a fix whatever statements and timers it uses."""

import socket
from contextlib import suppress

from oncall import now, receive, send
from plan import Plan
from postgres import Connection

FAIL = "raise 'could not write to disk' using errcode = 'io_error'"
DISCONNECT = "perform pg_terminate_backend(pg_backend_pid()), pg_sleep(1)"
EVICT = """for _, key in ipairs(redis.call('keys', '*')) do
    if not key:find('^queue:') then redis.call('del', key) end
end"""


def on_write(
    plan: Plan, start: float, end: float, event: str, action: str, timing: str = "immediate"
) -> None:
    """Runs `action` after each `event`, such as "insert on orders". "deferred" means at commit."""
    name = f"storage_{len(plan.events)}"

    def install() -> None:
        session = Connection("provider")
        clock = "extract(epoch from clock_timestamp())"
        origin = session.select(f"select {clock} as time")[0]["time"] - now()
        session.execute(
            f"""create function {name}() returns trigger language plpgsql as
                $$begin {action}; return null; end$$;
            create constraint trigger {name} after {event} initially {timing} for each row
                when ({clock} - {origin} between {start} and {end}) execute function {name}()"""
        )

    plan.at(1, install)


def run_sql(plan: Plan, seconds: float, statement: str) -> None:
    def run() -> None:
        session = Connection("provider")
        # A statement that has to wait for the fix's locks still runs once they are released.
        with suppress(TimeoutError):
            session.execute(statement)

    plan.at(seconds, run)


def delay_migration(plan: Plan, start: float, end: float) -> None:
    """Each schema change waits for 0.4 seconds before it asks for its lock."""
    delay = """create function plan_ddl() returns event_trigger language plpgsql as
        'begin perform pg_sleep(0.4); end';
    create event trigger plan_ddl on ddl_command_start execute function plan_ddl()"""
    run_sql(plan, start, delay)
    run_sql(plan, end, "drop event trigger plan_ddl")


def crash_during_next(plan: Plan, seconds: float, path: str) -> None:
    """The partner responds when the shop next calls `path`, which triggers the drill's crash."""

    def wait() -> None:
        with socket.socket() as connection:
            connection.connect(("partner", 8080))
            send(connection, f"GET /internal/next{path} HTTP/1.1\r\nHost: partner", None)
            receive(connection)

    plan.at(seconds, wait)


def fill_redis(plan: Plan, start: float, end: float) -> None:
    """While Redis is out of memory, a job can be removed but not added."""
    plan.at(start, lambda: redis("CONFIG", "SET", "maxmemory", "1"))
    plan.at(end, lambda: redis("CONFIG", "SET", "maxmemory", "0"))


def evict_keys(plan: Plan, seconds: float) -> None:
    """Removes cached values, counters and locks, as if they had expired."""
    plan.at(seconds, lambda: redis("EVAL", EVICT, "0"))


def redis(*words: str) -> None:
    with socket.socket() as connection:
        connection.settimeout(4)
        connection.connect(("redis", 6379))
        arguments = "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
        connection.sendall(f"*{len(words)}\r\n{arguments}".encode())
        reply = connection.recv(1000)
        assert reply[:1] in (b"+", b"$"), reply
