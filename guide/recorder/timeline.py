"""Shortens the rows of a run to the steps of a case's timeline."""

import re
from typing import Any

from tasks import Row

# A row, in which a call may also have its `reply`.
Step = dict[str, Any]


def steps_of(rows: list[Row], hidden: list[str]) -> list[Step]:
    """Joins each call with its immediate reply, and drops the steps that match a pattern."""
    shown = [
        step for step in with_replies(rows)
        if not any(re.search(pattern, line_of(step)) for pattern in hidden)
    ]
    return with_replies(shown)


def with_replies(steps: list[Step]) -> list[Step]:
    joined: list[Step] = []
    for step in steps:
        text = " ".join(step["text"].split())
        if joined and is_reply(step, joined[-1]):
            joined[-1]["reply"] = text
        else:
            joined.append({**step, "text": text})
    return joined


def is_reply(step: Step, call: Step) -> bool:
    is_open = call["kind"] == "call" and "reply" not in call and not call.get("isLost")
    has_arrived = step["kind"] in ("answer", "error") and not step.get("isLost")
    return is_open and has_arrived and (step["from"], step["to"]) == (call["to"], call["from"])


def line_of(step: Step) -> str:
    """The text that a case's patterns are matched against."""
    arrow = "-x" if step.get("isLost") else "->"
    route = f"{step['from']} {arrow} {step['to']}" if "to" in step else step["from"]
    reply = f" => {step['reply']}" if "reply" in step else ""
    return f"{route}: {step['text']}{reply}".removeprefix(": ")


def is_choice(step: Step) -> bool:
    """Faults, their ends, lost messages and waits just happen, so the reader cannot blame them."""
    if re.fullmatch(r"\w+ (restarts|resumes)", step["text"]):
        return False
    return step["kind"] not in ("time", "fault", "wait") and not step.get("isLost")
