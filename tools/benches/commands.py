#!/usr/bin/env python3
"""Times every command and page on a small input and on one ten times larger, twice each.

Usage: tools/benches/commands.py PROGRAM [ROW]...

A ROW is a row's name or a pattern, such as 'history-*'. The rows need Rust, PostgreSQL, psycopg2,
Node.js and Chromium. The second use repeats the first in the same directory. To include the
compilation of nodes and their library in the first use, set XDG_CACHE_HOME to an empty directory.
"""

import os
import sys
import tempfile
from contextlib import chdir
from fnmatch import fnmatch
from pathlib import Path

from waits import course, histories, nodes, pages, servers, services
from waits.measure import Cost, Failure, Program, Row

SCALES = (1, 10)
HEADER = """\
Each cell has wall seconds / CPU seconds / peak MB of the largest process.

| Row | Small input | First use | Second use | 10x, first use | 10x, second use |
|---|---|---|---|---|---|"""


def cells(row: Row, program: Program, work: Path) -> list[str]:
    costs: list[Cost] = []
    for scale in SCALES if row.scales else SCALES[:1]:
        with chdir(tempfile.mkdtemp(dir=work)):
            use = row.prepare(program, scale)
            costs += [use(), use()]
    return [f"{cost.wall_s:.2f} / {cost.cpu_s:.2f} / {cost.peak_mb:.0f}" for cost in costs]


def main() -> int:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    patterns = sys.argv[2:] or ["*"]
    rows = nodes.ROWS + histories.ROWS + servers.ROWS + services.ROWS + course.ROWS + pages.ROWS
    chosen: list[Row] = []
    for pattern in patterns:
        matching = [row for row in rows if fnmatch(row.name, pattern)]
        if not matching:
            sys.exit(f"no row matches {pattern}; try {', '.join(row.name for row in rows)}")
        chosen += [row for row in matching if row not in chosen]

    os.environ.update(BROWSER="true", NO_COLOR="1")
    has_failed = False
    print(HEADER)
    with tempfile.TemporaryDirectory(prefix="splitbrain-waits-") as work:
        # Simulated databases and graded solutions run as other users.
        os.chmod(work, 0o755)
        program = Program(Path(sys.argv[1]).resolve(), Path(work))
        for row in chosen:
            try:
                measured = cells(row, program, Path(work))
            except (Failure, OSError) as failure:
                print(f"{row.name}: {failure}", file=sys.stderr)
                measured, has_failed = ["failed"], True
            print(f"| {row.name} | {row.small_input} | {' | '.join(measured)} |", flush=True)
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())
