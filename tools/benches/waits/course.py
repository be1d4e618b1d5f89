"""The commands in a lab directory."""

import os
from collections.abc import Callable
from contextlib import chdir
from functools import cache
from itertools import count
from pathlib import Path

from .measure import ROOT, Cost, Prepare, Program, Row, Use, fixed

EXERCISES = [
    "unique-ids", "echo", "lamport", "counter", "exactly-once",
    "broadcast", "lease-fencing", "framing", "error-budget", "placement",
]
STARTER_MARKS = ("//|", "//<", "//>")
SHIFT = "shift --seed 1000003 --language javascript"


def enter_new_lab(program: Program) -> None:
    program.run("init lab", "Created")
    os.chdir("lab")


def source(exercise: str) -> Path:
    return Path("exercises", exercise, f"{exercise.replace('-', '_')}.rs")


def solve(exercise: str) -> None:
    lines = (ROOT / "course" / exercise / "solution.rs").read_text().splitlines(keepends=True)
    solution = (line for line in lines if not line.lstrip().startswith(STARTER_MARKS))
    source(exercise).write_text("".join(solution))


@cache
def solved_lab(program: Program, scale: int) -> Path:
    """A lab with as many solutions as the scale, and one bug fix in its journal."""
    with chdir(program.shared):
        program.run(f"init lab-{scale}", "Created")
    lab = program.shared / f"lab-{scale}"
    with chdir(lab):
        program.run(f"check {EXERCISES[0]}", "✗", status=1)
        for exercise in EXERCISES[:scale]:
            solve(exercise)
        program.run(f"check {EXERCISES[0]}", "✓")
    return lab


@cache
def reported_lab(program: Program, scale: int) -> Path:
    lab = solved_lab(program, scale)
    if not (lab / "report.html").exists():
        with chdir(lab):
            program.write("report --author Ann", "report.html")
    return lab


def in_new_lab(arguments: str, prints: str, status: int = 0) -> Prepare:
    def prepare(program: Program, _scale: int) -> Use:
        enter_new_lab(program)
        return lambda: program.run(arguments, prints, status)

    return prepare


def in_lab(lab: Callable[[Program, int], Path], arguments: str, prints: str) -> Prepare:
    def prepare(program: Program, scale: int) -> Use:
        os.chdir(lab(program, scale))
        return lambda: program.run(arguments, prints)

    return prepare


def init(options: str) -> Prepare:
    def prepare(program: Program, _scale: int) -> Use:
        numbers = count()
        return lambda: program.run(f"init {options} new{next(numbers)}", "Created")

    return prepare


def check_edit(exercise: str) -> Prepare:
    def prepare(program: Program, _scale: int) -> Use:
        enter_new_lab(program)
        solve(exercise)

        def use() -> Cost:
            with source(exercise).open("a") as file:
                print("// An edit.", file=file)
            return program.run(f"check {exercise}", "✓")

        return use

    return prepare


def watch(program: Program, _scale: int) -> Use:
    enter_new_lab(program)

    def use() -> Cost:
        with program.start("watch echo") as process:
            process.wait_for("ECHO-WRONG")
            return process.stop()

    return use


def hint(program: Program, _scale: int) -> Use:
    enter_new_lab(program)
    program.run("check", "ECHO-WRONG", status=1)
    return lambda: program.run("hint", "(?i)hint")


def adopt(program: Program, _scale: int) -> Use:
    enter_new_lab(program)

    def use() -> Cost:
        cost = program.run("adopt storage", "Replaced")
        program.run("adopt storage --undo")
        return cost

    return use


def verify(program: Program, scale: int) -> Use:
    lab = reported_lab(program, scale)
    return lambda: program.run(f"verify {lab} --trust", EXERCISES[0])


def play_shift(program: Program, scale: int, ending: str = "") -> Cost:
    Path("actions").write_text("status\nlogs error\nwait 2s\n" * scale + ending)
    return program.run(f"watch {SHIFT}", "harmed", stdin="actions")


def watch_shift(program: Program, scale: int) -> Use:
    enter_new_lab(program)
    return lambda: play_shift(program, scale)


def replay_shift(program: Program, scale: int) -> Use:
    enter_new_lab(program)
    play_shift(program, scale)
    return lambda: program.run(f"replay {SHIFT}", "logs error")


def check_shift(program: Program, scale: int) -> Use:
    enter_new_lab(program)
    play_shift(program, scale, ending="end\n")
    return lambda: program.run(f"check {SHIFT}", "(?i)mitigated", status=1)


def unscaled(name: str, small_input: str, prepare: Prepare) -> Row:
    return Row(name, small_input, prepare, scales=False)


SOLVED = "1 solved exercise"
ROWS = [
    unscaled("lab-init", "A new lab", init("")),
    unscaled("lab-init-database", "A new package", init("--database")),
    unscaled("lab-check", "The `echo` starter", in_new_lab("check", "ECHO-WRONG", status=1)),
    unscaled("lab-check-edit", "`unique-ids`, after each edit", check_edit("unique-ids")),
    unscaled("lab-check-raft", "`election`, after each edit", check_edit("election")),
    unscaled("lab-watch", "`echo`, until the verdict", watch),
    unscaled("lab-hint", "`echo`", hint),
    unscaled("lab-reset", "`echo`", in_new_lab("reset echo", "echo.rs")),
    unscaled("lab-adopt", "`storage`", adopt),
    Row("lab-report", SOLVED, in_lab(solved_lab, "report --author Ann", "Your portfolio has")),
    Row("lab-list", SOLVED, in_lab(reported_lab, "list", "The path")),
    Row("lab-progress", SOLVED, in_lab(reported_lab, "progress", "Progress")),
    Row("lab-note", SOLVED, in_lab(reported_lab, "note 'IDs repeated.'", "Saved your note")),
    Row("lab-verify", SOLVED, verify),
    unscaled("lab-grade", SOLVED, in_lab(solved_lab, "grade --trust unique-ids", "✓")),
    fixed("dev-check", "dev check echo", "echo"),
    fixed("dev-mutate", "dev mutate echo", "echo"),
    fixed("shift-hint", f"hint {SHIFT} --answers", "Answer sheet"),
    Row("shift-watch", "3 actions; the second use resumes", watch_shift),
    Row("shift-replay", "3 actions", replay_shift),
    unscaled("shift-check", "3 actions", check_shift),
]
