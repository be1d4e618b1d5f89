"""Each kind of step, against the real servers. `cargo xtask ci guide` runs these tests."""

import tempfile
import textwrap
import unittest
from pathlib import Path
from typing import Any
from unittest.mock import patch

import record as command
from branches import record
from script import Mistake, parse

SHOP = """
from service import Request, http, sql
seen = []
def post_orders(request):
    seen.append(1)
    sql("BEGIN")
    sql("INSERT INTO t VALUES (%s)", request.body)
    sql("COMMIT")
    return 201, len(seen)
def get_price(request):
    return http("bank", Request("GET", "/rate"), timeout=1)
def get_rate(request):
    return 200, 3
def double():
    n = sql("SELECT max(n) FROM t").rows[0][0]
    sql("UPDATE t SET n = %s WHERE n > 1", 2 * n)
"""
RACE = """[broken: Race] Start.
    manual A
    manual B
    run A double
    run B double
[move: A]
    step A
[move: B]
    step B
[win] Lost.
    if no moves left
    if db t = 1, 4
[end] Kept.
    if db t = 1, 8
"""
TABLE = "    setup -> db: CREATE TABLE t (n int PRIMARY KEY); INSERT INTO t VALUES (1), (2)\n\n"


class Recorder(unittest.TestCase):
    folder: Path

    @classmethod
    def setUpClass(cls) -> None:
        folder = tempfile.TemporaryDirectory(prefix="recorder-", dir="/tmp")
        cls.addClassCleanup(folder.cleanup)
        cls.folder = Path(folder.name)
        (cls.folder / "shop.py").write_text(SHOP)

    def check(self, head: str, table: str) -> None:
        """Each line has a step, and after each `|` a row other than a call that follows it."""
        lines = [it.split(" | ") for it in textwrap.dedent(table).strip().split("\n")]
        steps = "".join(f"Next.\n\n    {it[0]}\n\n" for it in lines)
        script = parse(f"T\n\nlanes: A; B; {head}\n\n{TABLE * ('postgres' in head)}{steps}")
        recording = record(script, self.folder, self.folder)
        moves = recording["starts"] + [it["moves"][0] for it in recording["frames"][:-1]]
        found = [
            [line[0]] + [it["text"].split(":")[0] + " (lost)" * ("isLost" in it)
                         for it in step["rows"] if it["kind"] != "call"]
            for line, step in zip(lines, moves)
        ]
        self.assertEqual(found, lines)

    def test_a_statement_waits_for_a_lock(self) -> None:
        self.check("db = postgres", """
            A: BEGIN; DELETE FROM t WHERE n = 1 | DELETE 1
            B: BEGIN; DELETE FROM t WHERE n = 2 | DELETE 1
            A: DELETE FROM t WHERE n = 2 | waiting for B's lock
            B: DELETE FROM t WHERE n = 1 | ERROR 40P01 | DELETE 1
            B: ROLLBACK; SET lock_timeout = '1s' | SET
            B: DELETE FROM t | waiting for A's lock
            await B | ERROR 55P03
            B: RESET lock_timeout; DELETE FROM t | waiting for A's lock
            crash A | A crashes | DELETE 2
        """)

    def test_a_replica_lags_and_takes_over(self) -> None:
        self.check("db = postgres; r = replica of db\nset: db synchronous_standby_names = 'r'", """
            A -> db: INSERT INTO t VALUES (3) | INSERT 0 1
            B -> r: SELECT max(n) FROM t | max = 3
            cut r | r is cut off from db
            A -> db: INSERT INTO t VALUES (4) | waiting for the replica
            B -> r: SELECT max(n) FROM t | max = 3
            heal r | r reconnects to db | INSERT 0 1
            A -> db: SELECT pg_current_wal_flush_lsn() AS at | at = ‹LSN›
            B -> r: SELECT pg_last_wal_replay_lsn() >= '{A}' | true
            cut r | r is cut off from db
            A -> db: INSERT INTO t VALUES (5) | waiting for the replica
            crash db | db crashes | connection lost
            A -> db: SELECT 1 | connection refused
            promote r | r is promoted
            B -> r: DELETE FROM t | DELETE 4
            start db | db restarts
            A -> db: SELECT max(n) FROM t | max = 5
        """)

    def test_keys_expire_and_a_failover_loses_one(self) -> None:
        self.check("redis = redis; r = replica of redis", """
            A -> redis: SET lock a NX PX 30000 | OK
            B -> r: GET lock | "a"
            wait 10s | 10 s later
            B -> redis: SET lock b NX | (nil)
            wait 20s | 20 s later
            B -> redis: BLPOP jobs 0 | waits
            A -> redis: RPUSH jobs "a b" | 1 | ["jobs", "a b"]
            cut r | r is cut off from redis
            B -> redis: SET lock b NX | OK
            crash redis | redis crashes
            promote r | r is promoted
            A -> r: GET lock | (nil)
        """)

    def test_a_service_crashes_between_two_calls(self) -> None:
        self.check("shop = shop.py; bank = shop.py; db = postgres", """
            hold shop before COMMIT
            A -> shop: POST /orders 3 | BEGIN | INSERT 0 1
            B -> shop: POST /orders 3 | BEGIN | waiting for shop's lock
            release shop | COMMIT | ERROR 23505 | 201 2 | 500
            hold shop before COMMIT
            A -> shop: POST /orders 4 | BEGIN | INSERT 0 1
            crash shop | shop crashes | connection lost
            start shop | shop restarts
            lose shop A
            A -> shop: POST /orders 4 | BEGIN | INSERT 0 1 | COMMIT | 201 1 (lost)
            wait 5s | 5 s later | timeout
            slow bank 2s
            A -> shop: GET /price
            wait 2s | 1 s later | timeout | 500 | 1 s later | 200 3 (lost)
        """)

    def frames(self, head: str, body: str) -> Any:
        script = parse(f"T\n\nlanes: db = postgres; {head}\n\n{TABLE}{body}")
        return record(script, self.folder, self.folder)["frames"]

    def test_a_table_shows_locks_and_uncommitted_rows(self) -> None:
        frames = self.frames("A\nshow: db table t n", "Write.\n"
                             "    A: BEGIN; UPDATE t SET n = -5 WHERE n = 2\nCrash.\n    crash A")
        during, after = (it["state"]["db"]["panels"][0]["rows"] for it in frames)
        self.assertEqual(during[1:], [{"cells": ["2"], "owner": "A", "mode": "locked"},
                                      {"cells": ["-5"], "owner": "A", "mode": "uncommitted"}])
        self.assertEqual(after, [{"cells": ["1"]}, {"cells": ["2"]}])

    def test_the_wal_shows_what_a_replica_has_received_and_replayed(self) -> None:
        frames = self.frames("A; r = replica of db\nshow: db wal t n\nshow: r wal t n",
                             "Lag.\n    lag r\n    A -> db: INSERT INTO t VALUES (3)\n"
                             "Cut.\n    replay r\n    cut r\n    A -> db: INSERT INTO t VALUES (4)")
        for frame, last in zip(frames, ["received", "replayed"], strict=True):
            (wal,) = frame["state"]["r"]["panels"]
            self.assertEqual([it["label"] for it in wal["entries"]], ["replayed", "replayed", last])
            self.assertEqual(wal["caption"], "lag: 1 commit")

    def test_a_challenge_records_every_interleaving(self) -> None:
        head = "A = shop.py; B = shop.py\nshow: db table t n"
        frames = self.frames(head, RACE)

        def endings(at: int, path: str) -> list[str]:
            found = [end for it in frames[at]["moves"]
                     for end in endings(it["to"], path + it["label"])]
            return found or [f"{path} {frames[at]['ending']}"]

        self.assertEqual(endings(0, ""),
                         ["AABB end", "ABAB win", "ABBA win", "BAAB win", "BABA win", "BBAA end"])
        with self.assertRaisesRegex(Mistake, "marked as fixed, but a branch breaks it"):
            self.frames(head, RACE.replace("broken", "fixed"))
        with self.assertRaisesRegex(Mistake, "paragraph matches these facts"):
            self.frames(head, RACE.replace("1, 8", "1, 9"))

    def test_a_typo_is_no_answer(self) -> None:
        with self.assertRaisesRegex(Mistake, "line 7: ERR unknown command"):
            self.check("redis = redis", "A: GIT lock")
        with self.assertRaisesRegex(Mistake, "ERROR 42601"):
            self.check("db = postgres", "A: SELEKT 1")

    def test_a_still_with_another_answer_is_refused(self) -> None:
        (self.folder / "a.txt").write_text("T\n\nlanes: A; r = redis\n\nText.\n\n    A: PING\n")
        still = self.folder / "recorded-a.svg"
        with patch.multiple(command, SCRIPTS=self.folder, STILLS=self.folder):
            still.write_text(command.draw(command.played("a", self.folder)))
            command.check("a", self.folder)
            still.write_text(still.read_text().replace("PONG", "PANG"))
            with self.assertRaisesRegex(Mistake, "PANG"):
                command.check("a", self.folder)
