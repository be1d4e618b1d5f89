"""Tests the decisions of the reproduction harness, without any servers."""

import argparse
import asyncio
import subprocess
import tempfile
import unittest
from collections import Counter
from unittest import mock

from harness import runner
from harness.checks import once_problem
from harness.clients import Operation
from harness.faults import MissedCall
from harness.plan import Fault, Test
from harness.programs import Programs


class HarnessTest(unittest.TestCase):
    def test_a_retry_may_take_effect(self):
        def problem(outcomes, count):
            operations = [Operation("order", None, 7, outcome=outcome) for outcome in outcomes]
            return once_problem(operations, Counter({"7": count}), is_exact=True)

        self.assertIsNone(problem(["fail", "ok"], 1))
        self.assertIsNone(problem(["fail", "info"], 1))
        self.assertIn("rejected", problem(["fail", "fail"], 1))
        self.assertIn("never took effect", problem(["fail", "ok"], 0))
        self.assertIn("2 times", problem(["fail", "ok"], 2))

    def test_the_verdict_depends_on_the_control(self):
        test = Test({}, {}, [Fault("crash", seconds=1)], has_workaround=True)
        options = argparse.Namespace(verbose=False, wait=1)

        for control, expected in [
            (None, runner.REPRODUCED),
            ("lost", runner.NOT_REPRODUCED),
            (MissedCall("the call never came"), runner.INCONCLUSIVE),
        ]:
            with mock.patch.object(runner, "run", side_effect=[None, "lost", control]):
                status, _ = asyncio.run(runner.reproduce(test, options))
            self.assertEqual(status, expected)

    def test_each_start_has_a_new_seed(self):
        async def seeds(directory):
            test = Test({}, {"client": {"run": "echo {seed}"}}, [])
            [client] = Programs(test, {}, directory, is_verbose=False).clients
            processes = [await client.start(stdout=subprocess.PIPE) for _ in range(2)]
            return {await process.communicate() for process in processes}

        with tempfile.TemporaryDirectory() as directory:
            self.assertEqual(len(asyncio.run(seeds(directory))), 2)


unittest.main()
