"""Reads the state that a figure draws: rows and locks, keys, streams, and the WAL.

Looking must not change what a session sees or locks. Every query therefore uses the recorder's own
connection, and uncommitted rows are read straight from the table's first page with `pageinspect`.
"""

import math
import sys
from typing import Any

from postgres import Postgres
from redis_server import Redis
from script import Mistake, duration
from tasks import Lane, function

Panel = dict[str, Any]

# Row versions that an open transaction has written (xmin) or locked (xmax).
IN_PROGRESS = """
SELECT '(0,' || lp || ')', application_name, t_xmin = backend_xid, wait_event = 'SyncRep', t_attrs
FROM heap_page_item_attrs(get_raw_page('{table}', 0), '{table}'::regclass)
JOIN pg_stat_activity ON (t_xmin = backend_xid) <> (t_xmax = backend_xid) ORDER BY lp
"""
COLUMNS = "SELECT attname, attnum, attbyval FROM pg_attribute WHERE attrelid = '{table}'::regclass"
VISIBLE_COLUMNS = COLUMNS + " AND attnum > 0 AND NOT attisdropped ORDER BY attnum"
LOCKS = """
SELECT application_name, mode, granted FROM pg_locks JOIN pg_stat_activity USING (pid)
WHERE relation = '{table}'::regclass AND locktype = 'relation' ORDER BY NOT granted, query_start
"""


def read(lane: Lane, words: list[str]) -> Panel:
    """The panel that a `show` header asks for."""
    match lane.server, words:
        case Postgres() as db, ["table", name, "*"]:
            found = db.monitor.ask(VISIBLE_COLUMNS.format(table=name)).rows
            return table(db, name, [it[0] for it in found])
        case Postgres() as db, ["locks", name]:
            return locks(db, name)
        case Postgres() as db, ["table", name, *columns] if columns:
            return table(db, name, columns)
        case Postgres() as db, ["wal", name, column]:
            return wal(db, name, column)
        case Redis() as redis, ["keys"]:
            return keys(redis)
        case Redis() as redis, ["set", name, *databases] if databases:
            return members(redis, name, databases)
        case Redis() as redis, ["stream", name]:
            return stream(redis, name)
        case Redis() as redis, ["list", name, bookmark]:
            return partition(redis, name, bookmark)
        case None, ["panel", name]:
            return dict(function(lane, name)())
    raise Mistake(f"{lane.name} cannot show {' '.join(words)!r}: see docs/internals/figures.md")


def table(db: Postgres, name: str, columns: list[str]) -> Panel:
    listed = ", ".join(columns)
    committed = db.monitor.ask(f"SELECT ctid, {listed} FROM {name} ORDER BY {listed}").rows
    rows: dict[str, Panel] = {it[0]: {"cells": list(map(str, it[1:]))} for it in committed}
    has_page = db.row(f"SELECT pg_relation_size('{name}') > 0")[0]
    versions = db.monitor.ask(IN_PROGRESS.format(table=name)).rows if has_page else []
    for ctid, owner, is_new, awaits_replica, raw in versions:
        if is_new:
            layout = {it[0]: it[1:] for it in db.monitor.ask(COLUMNS.format(table=name)).rows}
            cells = [decode(raw[layout[it][0] - 1], layout[it][1]) for it in columns]
            mode = "unconfirmed" if awaits_replica else "uncommitted"
            rows[ctid] = {"cells": cells, "owner": owner, "mode": mode}
        elif ctid in rows:
            rows[ctid] |= {"owner": owner, "mode": "locked"}
    return {"type": "table", "name": name, "columns": columns, "rows": list(rows.values())}


def decode(raw: memoryview | None, is_integer: bool) -> str:
    """An integer, or a string short enough to have a one-byte header."""
    if raw is None:
        return "NULL"
    if is_integer:
        return str(int.from_bytes(raw, sys.byteorder, signed=True))
    return bytes(raw)[1:].decode()


def locks(db: Postgres, name: str) -> Panel:
    """The sessions that hold a lock on a table, followed by those that are waiting for one."""
    entries = []
    for session, mode, is_granted in db.monitor.ask(LOCKS.format(table=name)).rows:
        strength = "exclusive" if mode == "AccessExclusiveLock" else "shared"
        label = f"{strength}, {'held' if is_granted else 'waiting'}"
        entries.append({"text": session, "label": label, "isDone": is_granted})
    return {"type": "log", "name": f"lock queue for {name}", "entries": entries, "caption": ""}


def wal(db: Postgres, name: str, column: str) -> Panel:
    """One entry for each value committed to this column, located by the server's own LSNs."""
    if isinstance(db.primary, Postgres):
        if db.is_fed():
            db.catch_up()
        received, replayed = db.row("""SELECT pg_last_wal_receive_lsn() - '0/0',
            pg_last_wal_replay_lsn() - '0/0'""")
        db.commits = {value: lsn for value, lsn in db.primary.commits.items() if lsn <= received}
        done = sum(lsn <= replayed for lsn in db.commits.values())
        lag = len(db.primary.commits) - done
        caption = f"lag: {lag} commit{'s' * (lag != 1)}"
    else:
        for row in table(db, name, [column])["rows"]:
            if row.get("mode") != "uncommitted":
                (lsn,) = db.row("SELECT pg_current_wal_flush_lsn() - '0/0'")
                db.commits.setdefault(row["cells"][0], lsn)
        done, caption = len(db.commits), ""
    labels = ("replayed" if db.primary else "on disk", "received")
    entries = [{"text": value, "label": labels[nth >= done], "isDone": nth < done}
               for nth, value in enumerate(db.commits)]
    return {"type": "log", "name": "WAL", "entries": entries, "caption": caption}


def keys(redis: Redis) -> Panel:
    ask = redis.monitor.ask
    rows = [{"cells": [key, ask("GET", key), ttl(ask("TTL", key))]}
            for key in sorted(ask("KEYS", "*"))]
    return {"type": "table", "name": "keys", "columns": ["key", "value", "TTL"], "rows": rows}


def members(redis: Redis, name: str, databases: list[str]) -> Panel:
    """The members of the set with this name in each of these databases."""
    ask, rows = redis.monitor.ask, []
    for database in databases:
        ask("SELECT", database)
        rows.append({"cells": [database, " ".join(sorted(ask("SMEMBERS", name))) or "(empty)"]})
    ask("SELECT", "0")
    return {"type": "table", "name": name, "columns": ["database", "members"], "rows": rows}


def ttl(seconds: int) -> str:
    """Rounds up, to hide the real time that passes during a recording."""
    unit = 10 if seconds <= 60 else 60
    return "none" if seconds < 0 else duration(math.ceil(seconds / unit) * unit)


def stream(redis: Redis, name: str) -> Panel:
    """Each entry, and what the stream's first consumer group has done with it."""
    ask = redis.monitor.ask
    found = ask("XRANGE", name, "-", "+")
    labels = {entry: "new" for entry, _ in found}
    for fields in ask("XINFO", "GROUPS", name)[:1] if found else []:
        group = dict(zip(fields[::2], fields[1::2]))
        labels |= {it[0]: "acked" for it in ask("XRANGE", name, "-", group["last-delivered-id"])}
        labels |= {it[0]: f"try {it[3]}"
                   for it in ask("XPENDING", name, group["name"], "-", "+", "10")}
    entries = [{"text": fields[1], "label": labels[entry], "isDone": labels[entry] == "acked"}
               for entry, fields in found]
    return {"type": "log", "name": f"{name} stream", "entries": entries, "caption": ""}


def partition(redis: Redis, name: str, bookmark: str) -> Panel:
    """A list that is used like a Kafka partition, with its committed offset in another key."""
    offset = int(redis.monitor.ask("GET", bookmark))
    entries = [{"text": text, "label": f"offset {nth}", "isDone": nth < offset}
               for nth, text in enumerate(redis.monitor.ask("LRANGE", name, "0", "-1"))]
    caption = f"lag: {len(entries) - offset}"
    return {"type": "log", "name": name, "entries": entries, "caption": caption, "offset": offset}
