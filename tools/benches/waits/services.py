"""The commands for a system.toml, on the shop in demos/races."""

import json
import os
import shutil
from functools import cache
from pathlib import Path

from .measure import ROOT, Cost, Prepare, Program, Row, Use

SHOP = ROOT / "demos/races"
READ = "select status from carts where id = %s"
SUITE = """
import json, os, sys, urllib.request
def post(path):
    return json.load(urllib.request.urlopen(os.environ["BASE_URL"] + path, b""))
for _ in range(int(sys.argv[1])):
    post(f"/carts/{post('/carts')['id']}/checkout")
"""


def write_shop(checkouts: int, is_fixed: bool = False) -> None:
    """Writes a system.toml whose client checks out this many carts."""
    app = (SHOP / "app.py").read_text()
    Path("app.py").write_text(app.replace(READ, f"{READ} for update") if is_fixed else app)
    shutil.copy(SHOP / "schema.sql", ".")

    system = (SHOP / "tests.toml").read_text()
    if checkouts:
        checkout = """
            { post = "{app}/carts", capture = { cartN = "id" } },
            { post = "{app}/carts/{cartN}/checkout" },"""
        requests = "".join(checkout.replace("N", str(number)) for number in range(checkouts))
        system += f"[clients.shopper]\nrequests = [{requests}\n]\n"
    Path("system.toml").write_text(system)


def fresh(program: Program, arguments: str, prints: str) -> Use:
    """A use of `init` that starts from the shop without a client."""

    def use() -> Cost:
        write_shop(checkouts=0)
        return program.run(f"init system.toml {arguments}", prints)

    return use


def draft(program: Program, scale: int) -> Use:
    service = {"image": "redis:7", "environment": {"MODE": "test"}}
    services = {f"cache-{number}": service for number in range(2 * scale)}
    Path("compose.yaml").write_text(json.dumps({"services": services}))
    return lambda: program.write("init system.toml --host", "system.toml")


def har(program: Program, scale: int) -> Use:
    visit = (SHOP / "visit.har").read_text()
    entries = []
    for cart in range(4100, 4100 + 5 * scale):
        entries += json.loads(visit.replace("41", str(cart)))["log"]["entries"]
    Path("visit.har").write_text(json.dumps({"log": {"version": "1.2", "entries": entries}}))
    return fresh(program, "--har visit.har", "request")


def record(program: Program, scale: int) -> Use:
    Path("suite.py").write_text(SUITE)
    arguments = f"--record -- python3 suite.py {10 * scale}"
    return fresh(program, arguments, f"Recorded {20 * scale} requests")


def on_fixed_shop(arguments: str, prints: str) -> Prepare:
    def prepare(program: Program, scale: int) -> Use:
        write_shop(scale, is_fixed=True)
        return lambda: program.run(arguments, prints)

    return prepare


def find_race(program: Program, scale: int) -> Use:
    write_shop(scale)
    return lambda: program.run("sim system.toml", "RACE-", status=1)


@cache
def failed_shop(program: Program, scale: int) -> Path:
    """A directory whose latest run has the shop's race."""
    find_race(program, scale)()
    return Path.cwd()


def replay(program: Program, scale: int) -> Use:
    os.chdir(failed_shop(program, scale))
    return lambda: program.run("replay latest", "RACE-", status=1)


def bug_report(program: Program, scale: int) -> Use:
    os.chdir(failed_shop(program, scale))
    return lambda: program.write("convert latest --to markdown -o report.md", "report.md")


SIZE = "2 requests"
CHAOS = "chaos system.toml --runs 1 --faults none"
CAMPAIGN = "campaign system.toml --runs 12 --short-runs --revision one --out results"
ROWS = [
    Row("system-draft", "2 services", draft),
    Row("system-har", "10 requests", har),
    Row("system-record", "20 requests", record),
    Row("system-rules", SIZE, on_fixed_shop("init system.toml --rules", "carts")),
    Row("system-sim", SIZE, on_fixed_shop("sim system.toml --runs 2 --no-races", "passed")),
    Row("system-races", SIZE, on_fixed_shop("sim system.toml --only-races", "✓")),
    Row("system-bug", SIZE, find_race),
    Row("system-replay", SIZE, replay),
    Row("system-markdown", SIZE, bug_report),
    Row("system-chaos", SIZE, on_fixed_shop(CHAOS, "passed")),
    Row("system-campaign", SIZE, on_fixed_shop(CAMPAIGN, "passed"), scales=False),
]
