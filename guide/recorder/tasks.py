"""Requests and jobs that take turns, and the calls that they make.

IDEA   Each task is a thread, but only one runs at a time. It gives up its turn only when its call
       is answered, or when the server itself says that the call waits. So the order of the rows
       depends on the script, and not on the speed of the machine.
"""

import json
import math
import re
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

import service
from postgres import Session
from script import Mistake, duration, tidy
from server import PATIENCE, Connection, Server, eventually, refused, reset
from service import Answer, Failure, Request, Result

Row = dict[str, Any]


@dataclass
class Lane:
    """A person, a server, or a service with its file and its variables."""

    name: str
    server: Server | None = None
    file: str = ""
    variables: dict[str, Any] = field(default_factory=dict)
    # A person keeps them from step to step. A request to a service has its own.
    connections: dict[str, Connection] = field(default_factory=dict)
    is_down: bool = False
    is_paused: bool = False
    delay: float = 0
    # The next call with this text is held, until the lane is released.
    hold: str = ""
    releases: int = 0
    # Whether every call is held, so that the reader can step through them.
    is_manual: bool = False
    # The commands that run without a step of their own.
    automatic: list[str] = field(default_factory=list)
    env: dict[str, str] = field(default_factory=dict)


class Scene:
    """The lanes, the waiting tasks from the oldest on, and what has happened."""

    def __init__(self) -> None:
        self.lanes: dict[str, Lane] = {}
        self.waiting: list[Task] = []
        self.rows: list[Row] = []
        self.losses: list[tuple[str, str]] = []
        self.time = 0.0
        self.turn = threading.Semaphore(0)

    def lane(self, name: str) -> Lane:
        if name not in self.lanes:
            raise Mistake(f"no lane {name!r}: there are {', '.join(self.lanes)}")
        return self.lanes[name]

    def servers(self) -> list[Server]:
        return [lane.server for lane in self.lanes.values() if lane.server]

    def note(self, lane: str, text: str, kind: str = "note") -> None:
        self.rows.append({"kind": kind, "from": lane, "text": text})

    def arrives(self, kind: str, source: str, goal: str, text: str) -> bool:
        self.rows.append({"kind": kind, "from": source, "to": goal, "text": text})
        if (source, goal) not in self.losses:
            return True
        self.losses.remove((source, goal))
        self.rows[-1]["isLost"] = True
        return False

    def catch_up(self) -> None:
        for server in self.servers():
            if server.is_fed():
                server.catch_up()

    def settle(self) -> None:
        """Runs tasks until all wait for a later step."""
        for _ in range(10_000):
            self.catch_up()
            task = next((it for it in self.waiting if it.is_ready()), None)
            if not task:
                return
            # A timeout can release two tasks between two polls. The earlier one goes first.
            task = next(it for it in self.waiting if it is task or it.is_ready())
            self.waiting.remove(task)
            service.caller = task
            task.turn.release()
            if not self.turn.acquire(timeout=2 * PATIENCE):
                raise Mistake(f"{task.lane.name} neither ends nor waits")
            if task.mistake:
                raise task.mistake
        raise Mistake("a service never rests")

    def advance(self, seconds: float) -> None:
        end = round(self.time + seconds, 6)
        while self.time < end:
            goal = min([end] + [it.deadline for it in self.waiting if it.deadline > self.time])
            for server in self.servers():
                server.age(goal - self.time)
            self.note("", f"{duration(goal - self.time)} later", "time")
            self.time = goal
            self.settle()


class Task:
    """A step of a person, a request to a service, or a job of a service."""

    def __init__(self, scene: Scene, lane: Lane, work: Callable[["Task"], object]) -> None:
        self.scene, self.lane = scene, lane
        self.connections = {} if lane.file else lane.connections
        self.condition: Callable[[], bool] = lambda: True
        self.deadline = math.inf
        self.mistake: Exception | None = None
        self.is_killed = False
        # The call that is being held, and the lane whose response it is waiting for.
        self.next_call = self.callee = ""
        # The last row that has answered it.
        self.last: Row = {}
        self.turn = threading.Semaphore(0)
        scene.waiting.append(self)
        threading.Thread(target=self.run, args=[work], daemon=True).start()

    def run(self, work: Callable[["Task"], object]) -> None:
        self.turn.acquire()
        try:
            work(self)
            if self.lane.file:
                self.hang_up()
        except Exception as error:
            self.mistake = error
        self.scene.turn.release()

    def kill(self) -> None:
        """Its thread never gets another turn, so not even a `finally` runs."""
        self.is_killed = True
        self.scene.waiting.remove(self)
        self.hang_up()

    def hang_up(self) -> None:
        while self.connections:
            self.connections.popitem()[1].close()

    def is_ready(self) -> bool:
        return not self.lane.is_paused and (self.deadline <= self.scene.time or self.condition())

    def until(self, condition: Callable[[], bool], timeout: float = math.inf) -> bool:
        self.condition, self.deadline = condition, round(self.scene.time + timeout, 6)
        self.scene.waiting.append(self)
        self.scene.turn.release()
        self.turn.acquire()
        return condition()

    def env(self, name: str) -> str:
        return self.lane.env.get(name, "")

    def now(self) -> float:
        return self.scene.time

    def note(self, text: str) -> None:
        self.scene.note(self.lane.name, text)

    def sql(self, at: str, text: str, values: tuple[object, ...]) -> Result:
        def words(connection: Connection | None) -> list[str]:
            if values and isinstance(connection, Session) and not connection.raw.closed:
                return [connection.cursor.mogrify(tidy(text), values).decode()]
            return [tidy(text)]

        result: Result = self.call(at, words, lambda it: it[0])
        return result

    def redis(self, at: str, words: list[str]) -> Any:
        quoted = (it if re.fullmatch(r"\S+", it) else f'"{it}"' for it in words)
        return self.call(at, lambda _: words, lambda _: " ".join(quoted))

    def call(self, at: str, words_for: Callable[[Connection | None], list[str]],
             text_of: Callable[[list[str]], str]) -> Any:
        goal = self.scene.lane(at)
        if not goal.server:
            raise Mistake(f"{at} is no server")
        if at not in self.connections and not goal.is_down:
            self.connections[at] = goal.server.connect(self.lane.name)
        connection = self.connections.get(at)
        words = words_for(connection)
        try:
            if not self.departs(goal, text_of(words)):
                raise reset()
            if not connection:
                raise refused()
            self.travel(goal)
            return self.exchange(at, connection, words)
        except Failure as failure:
            if failure.code in ("reset", "refused"):
                self.give_up(failure)
                if connection:
                    self.connections.pop(at).close()
            raise
        finally:
            # Calls that this one has freed are answered before the next one is sent.
            self.until(lambda: True)

    def departs(self, goal: Lane, text: str) -> bool:
        is_stepped = self.lane.is_manual and text.split()[0] not in self.lane.automatic
        if is_stepped or self.lane.hold and self.lane.hold in text:
            self.lane.hold, self.next_call, releases = "", text, self.lane.releases
            self.until(lambda: self.lane.releases > releases)
        self.next_call, self.callee = "", goal.name
        return self.scene.arrives("call", self.lane.name, goal.name, text)

    def travel(self, goal: Lane) -> None:
        if goal.delay:
            self.until(lambda: False, goal.delay)
        if goal.is_paused:
            self.until(lambda: not goal.is_paused)

    def exchange(self, at: str, connection: Connection, words: list[str]) -> Any:
        obstacle = ""

        def is_decided() -> bool:
            nonlocal obstacle
            obstacle = "" if connection.is_answered() else connection.obstacle()
            return bool(obstacle) or connection.is_answered()

        def is_answered() -> bool:
            eventually(f"the answer to {words[0]}", is_decided)
            return not obstacle

        connection.send(words)
        if not is_answered():
            self.scene.note(self.lane.name, obstacle, "wait")
            self.until(is_answered)
        try:
            value, text = connection.answer()
        except Failure as failure:
            if failure.code != "reset" and not self.hears("error", at, str(failure)):
                raise reset() from failure
            raise
        if not self.hears("answer", at, text):
            raise reset()
        return value

    def hears(self, kind: str, source: str, text: str) -> bool:
        has_arrived = self.scene.arrives(kind, source, self.lane.name, text)
        self.last, self.callee = self.scene.rows[-1], ""
        return has_arrived

    def give_up(self, failure: Failure) -> Failure:
        self.scene.note(self.lane.name, str(failure), "fault")
        self.last, self.callee = self.scene.rows[-1], ""
        return failure

    def http(self, at: str, request: Request, timeout: float) -> Answer:
        goal, is_open = self.scene.lane(at), True
        answers: list[Answer] = []
        line = f"{request.method} {request.path} {written(request.body)}".strip()
        text = "\n".join([line] + [f"{key}: {value}" for key, value in request.headers.items()])

        def serve(task: Task) -> None:
            task.travel(goal)
            status, body = handled(task, request)
            kind = "error" if status >= 400 else "answer"
            if not is_open:
                self.scene.losses.append((at, self.lane.name))
            if self.hears(kind, at, f"{status} {written(body)}".strip()):
                answers.append((status, body))

        has_arrived = self.departs(goal, text)
        if goal.is_down:
            raise self.give_up(refused())
        other = Task(self.scene, goal, serve) if has_arrived else None
        has_ended = self.until(lambda: bool(answers or other and other.is_killed), timeout)
        is_open = False
        if answers:
            return answers[0]
        raise self.give_up(reset() if has_ended else Failure("timeout", "timeout"))


def handled(task: Task, request: Request) -> Answer:
    """`POST /orders/7` goes to the function `post_orders`."""
    first = re.split(r"[/?]", request.path + "/")[1].replace("-", "_")
    try:
        answer: Answer = function(task.lane, f"{request.method.lower()}_{first}")(request)
        return answer
    except Failure:
        return 500, None


def function(lane: Lane, name: str) -> Any:
    if name not in lane.variables:
        raise Mistake(f"{lane.name} has no function {name}")
    return lane.variables[name]


def written(body: object) -> str:
    if body is None or isinstance(body, str):
        return body or ""
    return json.dumps(body, ensure_ascii=False)
