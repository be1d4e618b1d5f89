"""Starts and stops the servers and the other programs. Their data directories are temporary."""

from __future__ import annotations

import asyncio
import contextlib
import glob
import os
import random
import re
import shlex
import shutil
import signal
import socket
import subprocess
import tempfile
from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import Any

from .plan import CannotRun, Table, Test
from .waiting import START_SECONDS, wait_until

HOST = "127.0.0.1"
PLACEHOLDER = re.compile(r"\{\{|\}\}|(?<!\$)\{([\w-]+)(?:\.(\w+))?\}")


class Instance:
    """One process of a machine, a client, a setup step or a check."""

    def __init__(self, programs: Programs, program: str, settings: Table, index: int = 0) -> None:
        self.programs, self.program, self.settings, self.index = programs, program, settings, index
        self.name = f"{program}-{index + 1}" if settings.get("copies", 1) > 1 else program
        self.is_postgres = settings.get("preset", "").startswith("postgres")
        self.data = Path(tempfile.mkdtemp(dir=programs.directory))
        self.process: asyncio.subprocess.Process | None = None
        self.is_down = self.is_paused = False
        self.seed = random.getrandbits(31)
        with socket.create_server((HOST, 0)) as unused:
            self.port: int = unused.getsockname()[1]

    def expand(self, text: str, **values: str) -> str:
        """Replaces placeholders such as {db} and {db.port}."""
        values.update(id=self.name, index=str(self.index), seed=str(self.seed))
        values.update(port=str(self.port), data=str(self.data))

        def replace(match: re.Match[str]) -> str:
            name, part = match.groups()
            if name is None:
                return match[0][0]
            if name in values or not self.programs.named([name]):
                return values.get(name, match[0])

            port = self.programs.proxy_port(self, name)
            address, server = f"{HOST}:{port}", self.programs.named([name])[0]
            url = f"{server.settings.get('preset', 'http')}://{address}"
            if server.is_postgres:
                url = f"postgres://postgres@{address}/postgres"
            parts = {None: url, "host": HOST, "port": str(port), "address": address}
            parts.update(location=url.split("//")[1], user="postgres", database="postgres")
            return parts.get(part, "")

        return PLACEHOLDER.sub(replace, text)

    def command(self) -> str:
        options = self.settings.get("settings", {}).items()
        if self.is_postgres:
            flags = shlex.join(f"--{key}={value}" for key, value in options)
            return (
                "cd {data}; test -d db || initdb -U postgres -A trust db && "
                f"exec postgres -D db -h {HOST} -p {{port}} -k '' {flags}"
            )
        if "preset" in self.settings:
            flags = shlex.join(word for key, value in options for word in (f"--{key}", str(value)))
            server = "redis-server" if shutil.which("redis-server") else "valkey-server"
            return f"exec {server} --bind {HOST} --port {{port}} --dir {{data}} {flags}"
        return str(self.settings["run"])

    async def start(self, **streams: Any) -> asyncio.subprocess.Process:
        # A repeating client would otherwise send the same requests every time.
        self.seed = random.getrandbits(31)

        postgres = sorted(glob.glob("/usr/lib/postgresql/*/bin"), reverse=True)
        variables = {**self.programs.env, **self.settings.get("env", {})}
        env = {"PATH": os.pathsep.join([os.environ["PATH"], *postgres]), "HOME": str(self.data)}
        env.update({name: self.expand(str(value)) for name, value in variables.items()})

        log = None if self.programs.is_verbose else subprocess.DEVNULL
        options: Table = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, **streams}
        if self.is_postgres and os.geteuid() == 0:
            shutil.chown(self.data, "nobody")
            options["user"] = "nobody"

        self.process = await asyncio.create_subprocess_shell(
            self.expand(self.command()),
            env={**env, "PORT": str(self.port)},
            start_new_session=True,
            **options,
        )
        return self.process

    async def keep_running(self) -> None:
        """Restarts the process whenever it exits, as a process manager would."""
        while True:
            await (await self.start()).wait()
            await asyncio.sleep(0.2)
            await wait_until(lambda: not self.is_down)

    def is_listening(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((HOST, self.port)) == 0

    def signal(self, number: int) -> None:
        if self.process and self.process.returncode is None:
            # SIGKILL would leak PostgreSQL's shared memory.
            is_abort = self.is_postgres and number == signal.SIGKILL
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGQUIT if is_abort else number)


class Programs:
    """The processes and background tasks of one run."""

    # Returns the port at which an instance reaches a server. The network sets it.
    proxy_port: Callable[[Instance, str], int]

    def __init__(self, test: Test, env: Table, directory: str, is_verbose: bool) -> None:
        self.test, self.directory, self.is_verbose = test, directory, is_verbose
        self.env = {**test.env, **env}
        self.machines, self.clients = self.instances(test.machines), self.instances(test.clients)
        self.commands: list[Instance] = []
        self.tasks: list[asyncio.Task[Any]] = []

    def instances(self, programs: dict[str, Table]) -> list[Instance]:
        return [
            Instance(self, name, settings, index)
            for name, settings in programs.items()
            for index in range(settings.get("copies", 1))
        ]

    def named(self, names: list[str]) -> list[Instance]:
        everyone = self.machines + self.clients
        return [one for one in everyone if one.name in names or one.program in names]

    def spawn(self, work: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        self.tasks.append(asyncio.create_task(work))
        return self.tasks[-1]

    async def start_machines(self) -> None:
        await self.start_all([one for one in self.machines if "preset" in one.settings])
        for name, step in self.test.setup.items():
            status, _ = await self.run_command(step)
            if status != 0:
                raise CannotRun(f"the setup step {name} failed")
        await self.start_all([one for one in self.machines if "preset" not in one.settings])

    async def start_all(self, machines: list[Instance]) -> None:
        for machine in machines:
            self.spawn(machine.keep_running())

        # A machine that nobody refers to, such as a worker, may never listen.
        referenced = self.named([name for name, _ in PLACEHOLDER.findall(repr(self.test))])
        for machine in set(machines) & set(referenced):
            if not await wait_until(machine.is_listening, START_SECONDS):
                raise CannotRun(f"{machine.name} did not start")
        await asyncio.sleep(0.5)

    async def run_command(self, settings: Table, stdin: bytes = b"") -> tuple[int | None, str]:
        self.commands.append(Instance(self, "", settings))
        process = await self.commands[-1].start(stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        output, _ = await asyncio.wait_for(process.communicate(stdin), 120)
        return process.returncode, output.decode(errors="replace")

    async def stop(self) -> None:
        for task in self.tasks:
            task.cancel()
        results = await asyncio.gather(*self.tasks, return_exceptions=True)

        for instance in self.machines + self.clients + self.commands:
            instance.signal(signal.SIGCONT)
            instance.signal(signal.SIGKILL)
            if instance.process:
                await instance.process.wait()

        for result in results:
            if isinstance(result, Exception):
                raise result
