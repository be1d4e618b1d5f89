"""The guide from disk, and the viewer's server and pages. page.mjs drives the browser."""

import json
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path
from urllib.request import urlopen

from . import course, histories, nodes, services
from .measure import ROOT, Cost, Failure, Prepare, Program, Row, Use

ADDRESS = r"(http://[\d.]+:\d+)(\S*)\s"
READY = "document.documentElement.dataset.ready === 'true'"

# Writes an input, and returns the arguments with which `view` opens it.
Input = Callable[[Program, int], str]


def loads(url: str, condition: str, query: str = "") -> Use:
    """Loads a page twice in a new browser, and returns one of those loads on each use."""
    script = Path(__file__).with_name("page.mjs")
    ran = subprocess.run(["node", script, url, condition, query], capture_output=True, text=True)
    if ran.returncode != 0:
        raise Failure(f"{url} did not load:\n{ran.stderr}")
    costs = (Cost(**json.loads(line)) for line in ran.stdout.splitlines())
    return lambda: next(costs)


def shows(selector: str) -> str:
    return f"{READY} && document.querySelector('{selector}')"


def guide(name: str, page: str, query: str = "") -> Row:
    def prepare(_program: Program, _scale: int) -> Use:
        return loads((ROOT / "tour" / page).as_uri(), shows("h1"), query)

    return Row(name, f"`{page}`", prepare, scales=False)


def every_lesson(_program: Program, _scale: int) -> Use:
    pages = [page.as_uri() for page in sorted(ROOT.glob("tour/*.html"))]
    return loads(" ".join(pages), READY)


def portfolio(program: Program, scale: int) -> Use:
    page = course.reported_lab(program, scale) / "report.html"
    return loads(page.as_uri(), "document.querySelector('h1')")


def verdict(program: Program, scale: int) -> Use:
    histories.check_to("verdict.html")(program, scale)()
    return loads(Path("verdict.html").resolve().as_uri(), "document.querySelector('svg')")


def node_run(program: Program, scale: int) -> str:
    nodes.copy_saved_run(program, scale)
    return "latest"


def system_run(program: Program, scale: int) -> str:
    return str(services.failed_shop(program, scale) / ".splitbrain/runs/latest")


def history(_program: Program, scale: int) -> str:
    histories.write_stale_read(scale)
    return "history.json"


def many_runs(program: Program, scale: int) -> str:
    program.run("sim primary-backup", "LIN-", status=1)
    first = Path(".splitbrain/runs/latest").resolve()
    for number in range(2, 50 * scale + 1):
        shutil.copytree(first, first.with_name(f"{number:04}-copy"))
    return "latest"


def manual(_program: Program, _scale: int) -> str:
    return "manual"


def first_response(write: Input) -> Prepare:
    def prepare(program: Program, scale: int) -> Use:
        subject = write(program, scale)

        def use() -> Cost:
            with program.start(f"view {subject} --port 0") as process:
                urlopen(process.wait_for(ADDRESS)[0].strip()).close()
                return process.stop()

        return use

    return prepare


def viewer(write: Input, selector: str, path: str = "", query: str = "") -> Prepare:
    def prepare(program: Program, scale: int) -> Use:
        with program.start(f"view {write(program, scale)} --port 0") as process:
            server, opened = process.wait_for(ADDRESS).groups()
            return loads(server + (path or opened), shows(selector), query)

    return prepare


ROWS = [
    Row("view-run", "2,000 operations", first_response(node_run)),
    Row("view-history", histories.SIZE, first_response(history)),
    guide("page-index", "index.html"),
    guide("page-raft", "raft.html"),
    guide("page-search", "index.html", query="idempotency key"),
    Row("page-slowest", "The slowest page in `tour`", every_lesson, scales=False),
    Row("page-run", "2,000 operations", viewer(node_run, "canvas")),
    Row("page-history", histories.SIZE, viewer(history, "canvas")),
    Row("page-requests", services.SIZE, viewer(system_run, "main")),
    Row("page-runs", "50 runs", viewer(many_runs, ".runs li", path="/")),
    Row("page-manual", "The index", viewer(manual, "h1"), scales=False),
    Row("page-manual-search", "One search", viewer(manual, "h1", query="retry"), scales=False),
    Row("page-verdict", histories.SIZE, verdict),
    Row("page-portfolio", course.SOLVED, portfolio),
]
