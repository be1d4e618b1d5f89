"""Runs the cases of "What broke?": `cases.py NAME...` writes `guide/cases/runs/NAME.json`.

It fails unless the bug happens, each wrong fix fails, and the right one passes in all of their
scenarios. With `--check`, it writes nothing, and also fails if a file is out of date.
docs/internals/figures.md has the format.
"""

import json
import re
import signal
import subprocess
import sys
import tempfile
import textwrap
import tomllib
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any

sys.dont_write_bytecode = True

from script import Mistake, parse  # noqa: E402
from steps import Play  # noqa: E402
from tasks import Row  # noqa: E402
from timeline import Step, is_choice, line_of, steps_of  # noqa: E402

ROOT = Path(__file__).resolve().parents[2]
CASES = ROOT / "guide/cases"
# What still fits on a phone. A run with a fix is only watched, so it can be longer.
LANES_MAX = 5
STEPS_MAX = 13
FIXED_STEPS_MAX = 22
CHOICES_MIN = 4

Table = dict[str, Any]


@dataclass
class Run:
    lanes: list[str]
    steps: list[Step]
    # What the servers hold at the end.
    state: list[str]
    # Everything that happened, including the hidden steps and the checker's findings.
    transcript: str

    def shows(self, pattern: str) -> bool:
        return bool(re.search(pattern, self.transcript, re.MULTILINE))

    def require(self, condition: bool, problem: str) -> None:
        if not condition:
            raise Mistake(f"{problem}:\n{textwrap.indent(self.transcript, '    ')}")

    def drawing(self, steps_max: int) -> Table:
        self.require(len(self.steps) <= steps_max, f"hide some steps, to show at most {steps_max}")
        self.require(len(self.lanes) <= LANES_MAX, f"a timeline has at most {LANES_MAX} lanes")
        return {"lanes": self.lanes, "steps": self.steps, "state": self.state}


@dataclass
class Case:
    source: Table
    folder: Path

    def record(self) -> Table:
        source = self.source
        fixes = source["fix"]
        self.check_values()
        original = self.run({}, {})
        is_broken = bool(source.get("mistake"))
        right = [fix for fix in fixes if fix.get("correct")]
        if len(right) != int(is_broken) or len(fixes) - len(right) < 1 + int(is_broken):
            raise Mistake("a bug needs one correct fix and two wrong ones, and no bug a wrong one")
        if is_broken:
            original.require(original.shows(source["harm"]), "the bug does not happen")
        for scenario in [{}] + [fix["scenario"] for fix in fixes if "scenario" in fix]:
            self.require_pass(self.run(right[0] if right else {}, scenario))
        keys = ("number", "topic", "section", "complaint", "background", "explanation")
        return {
            **{key: source[key] for key in keys},
            "run": original.drawing(STEPS_MAX),
            "choices": [index for index, step in enumerate(original.steps) if is_choice(step)],
            "mistakes": self.mistakes(original),
            "fixes": [self.record_fix(fix) for fix in fixes],
        }

    def check_values(self) -> None:
        """A fix has to change the code, and must leave the faults alone."""
        code = self.source["code"]
        scenario = self.source.get("scenario", {})
        script = "".join(self.source.get(key, "") for key in ("headers", "setup", "steps"))
        for name in [*code, *scenario]:
            if f"<<{name}>>" not in script or name in code and name in scenario:
                raise Mistake(f"{name} is unused, or is in both [code] and [scenario]")
        for fix in self.source["fix"]:
            is_known = fix["code"].keys() <= code.keys()
            is_known &= fix.get("scenario", {}).keys() <= scenario.keys()
            if not is_known or fix["code"].items() <= code.items():
                raise Mistake(f"this fix changes nothing, or an unknown value: {fix['text']}")

    def record_fix(self, fix: Table) -> Table:
        run = self.run(fix, fix.get("scenario", {}))
        is_correct = fix.get("correct", False)
        has_harm = run.shows(fix.get("harm", self.source["harm"]))
        run.require(is_correct or has_harm, f"this wrong fix does no harm: {fix['text']}")
        return {
            "text": fix["text"],
            "result": fix["result"],
            "isCorrect": is_correct,
            "run": run.drawing(FIXED_STEPS_MAX),
        }

    def require_pass(self, run: Run) -> None:
        tables = [self.source, *self.source["fix"]]
        for harm in [table["harm"] for table in tables if "harm" in table] + ["^finding "]:
            run.require(not run.shows(harm), f"the correct version shows {harm!r}")
        run.require(run.shows(self.source["success"]), "the correct version does not succeed")

    def mistakes(self, run: Run) -> list[int]:
        """The steps that count as the right answer."""
        choices = {index: line_of(step) for index, step in enumerate(run.steps) if is_choice(step)}
        found = set()
        for pattern in self.source.get("mistake", []):
            matches = [index for index, line in choices.items() if re.search(pattern, line)]
            run.require(bool(matches), f"no step that can be clicked matches {pattern!r}")
            found.update(matches)
        is_hard = len(choices) >= max(CHOICES_MIN, 2 * len(found))
        run.require(is_hard, f"{len(found)} of {len(choices)} steps are right, which is too easy")
        return sorted(found)

    def run(self, fix: Table, scenario: Table) -> Run:
        source = self.source
        code = {**source.get("code", {}), **fix.get("code", {})}
        values = {**source.get("scenario", {}), **scenario, **code}

        def filled(key: str) -> str:
            text = re.sub(r"<<([\w-]+)>>", lambda name: str(values[name[1]]), source.get(key, ""))
            # A header without a value is left out.
            lines = [line for line in text.splitlines() if not re.fullmatch(r"\s*(\w+: *)?", line)]
            return "\n".join(lines)

        setup, steps = (textwrap.indent(filled(key), "    ") for key in ("setup", "steps"))
        script = f"A case\n\n{filled('headers')}\n\n{setup}\n\nThe run.\n\n{steps}\n"
        is_recorded = re.search(r"^lanes: ", script, re.MULTILINE)
        lanes, rows, state, findings = self.play(script) if is_recorded else self.simulate(script)
        shown = steps_of(rows, source.get("hide", []) + fix.get("hide", []))
        used = {step.get(end) for step in shown for end in ("from", "to")}
        transcript = [*map(line_of, steps_of(rows, [])), *state, *findings]
        return Run([lane for lane in lanes if lane in used], shown, state, "\n".join(transcript))

    def play(self, text: str) -> tuple[list[str], list[Row], list[str], list[str]]:
        script = parse(text)
        with closing(Play(script, CASES, self.folder, script.paragraphs[1])) as play:
            rows = play.restart()
            state = [
                f"{lane} {panel['name']}: {contents(panel)}"
                for lane, fields in play.state().items() for panel in fields.get("panels", [])
            ]
        return list(script.lanes()), rows, state, []

    def simulate(self, text: str) -> tuple[list[str], list[Row], list[str], list[str]]:
        command = ["node", str(ROOT / "crates/viewer/tests/web/case-rows.js")]
        result = subprocess.run(command, input=text, capture_output=True, encoding="utf-8")
        if result.returncode:
            raise Mistake(result.stderr)
        run = json.loads(result.stdout)
        return run["lanes"], run["rows"], [], run["findings"]


def contents(panel: Table) -> str:
    values = [" ".join(row["cells"]) for row in panel.get("rows", [])]
    values += [entry["text"] for entry in panel.get("entries", [])] + panel.get("slots", [])
    return ", ".join(values) or "empty"


def transcript(case: Table) -> str:
    """The timelines as the reader sees them, with the right steps marked."""
    lines = []
    for version in [{"text": case["complaint"], "run": case["run"]}, *case["fixes"]]:
        lines.append(version["text"])
        for index, step in enumerate(version["run"]["steps"]):
            is_mistake = version["run"] is case["run"] and index in case["mistakes"]
            lines.append(f"  {'*' if is_mistake else ' '} {line_of(step)}")
        lines += [f"    ({line})" for line in version["run"]["state"]]
    return "\n".join(lines)


def settle(name: str, case: Case, is_check: bool) -> None:
    recorded = case.record()
    # With one step per line, Git stores only what has changed.
    text = json.dumps(recorded, ensure_ascii=False).replace('{"kind"', '\n{"kind"') + "\n"
    file = CASES / f"runs/{name}.json"
    if file.exists() and file.read_text() == text:
        return
    if is_check:
        raise Mistake(f"its runs have changed; run `cargo xtask guide`\n{transcript(recorded)}")
    file.write_text(text)
    print(f"{file.relative_to(ROOT)}: made\n{transcript(recorded)}")


def main(arguments: list[str]) -> int:
    names = [word for word in arguments if not word.startswith("--")]
    has_failed = False
    # The path of a socket must be short, and that of a user's temporary folder may not be.
    with tempfile.TemporaryDirectory(prefix="cases-", dir="/tmp") as folder:
        for name in names or sorted(file.stem for file in CASES.glob("*.toml")):
            try:
                source = tomllib.loads((CASES / f"{name}.toml").read_text())
                settle(name, Case(source, Path(folder)), "--check" in arguments)
            except (Mistake, KeyError, FileNotFoundError, tomllib.TOMLDecodeError) as problem:
                cause = f"{problem} is not defined" if isinstance(problem, KeyError) else problem
                print(f"guide/cases/{name}.toml: {cause}")
                has_failed = True
    return int(has_failed)


if __name__ == "__main__":
    # The servers must end with the recorder.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    sys.exit(main(sys.argv[1:]))
