#!/usr/bin/python3
"""Stands in for Docker's client, with namespaces instead of a daemon.

Every build results in `box.tar`, but a container has this computer's /usr and /etc. Apart from
those, it only sees its mounts, and has no network. Everything is kept next to this file, including
a log of the commands, and a file in `running` for each container.
"""

import csv
import os
import subprocess
import sys
from pathlib import Path

HOME = Path(__file__).resolve().parent
PATH = "PATH=/usr/sbin:/usr/bin:/sbin:/bin"
WITH_VALUE = ["--name", "--entrypoint", "--workdir"]


def parse(words):
    options = []
    while words[0].startswith("--"):
        name, _, value = words.pop(0).partition("=")
        options.append((name, words.pop(0) if name in WITH_VALUE else value))
    return options, words


def mount(*words):
    subprocess.run(["mount", *words], check=True)


def bind(source, target, kind="--bind"):
    target = HOME / "root" / target.lstrip("/")
    target.parent.mkdir(parents=True, exist_ok=True)
    target.mkdir(exist_ok=True) if Path(source).is_dir() else target.touch()
    mount(kind, source, target)
    return target


def start(words):
    """Runs as the first process in the new namespaces."""
    options, (_, *arguments) = parse(words)
    root = HOME / "root"
    root.mkdir(exist_ok=True)
    mount("-t", "tmpfs", "root", root)
    for name in ["bin", "dev", "etc", "lib", "lib64", "proc", "sbin", "sys", "usr"]:
        if Path("/", name).is_symlink():
            (root / name).symlink_to(os.readlink(f"/{name}"))
        elif Path("/", name).exists():
            bind(f"/{name}", name, "--rbind")
    mount("-t", "tmpfs", "shm", root / "dev/shm")
    (root / "tmp").mkdir()

    for line in [value for name, value in options if name == "--mount"]:
        fields = dict(field.partition("=")[::2] for field in next(csv.reader([line])))
        if fields["type"] == "volume":
            fields["source"] = HOME / "volume"
            fields["source"].mkdir(exist_ok=True)
        target = bind(fields["source"], fields["target"])
        if "readonly" in fields:
            mount("-o", "remount,bind,ro", target)

    subprocess.run(["busybox", "ip", "link", "set", "lo", "up"], check=True)
    os.chdir(root)
    subprocess.run(["busybox", "pivot_root", ".", "."], check=True)
    subprocess.run(["busybox", "umount", "-l", "."], check=True)
    program = dict(options)["--entrypoint"]
    os.execve(program, [program, *arguments], {})


def run(words):
    if (HOME / "broken").exists():
        sys.exit("docker: the daemon is out of order")

    record = HOME / "running" / dict(parse(words[:])[0])["--name"]
    record.parent.mkdir(exist_ok=True)
    namespaces = ["--map-root-user", "--mount", "--net", "--pid", "--fork", "--mount-proc"]
    child = subprocess.Popen(["unshare", *namespaces, __file__, "start", *words])
    record.write_text(str(child.pid))
    child.wait()
    record.unlink()


def execute(words):
    options, (name, *command) = parse(words)
    variables = [value for option, value in options if option == "--env"]
    variables = [it if "=" in it else f"{it}={os.environ[it]}" for it in variables]
    namespaces = f"/proc/{(HOME / 'running' / name).read_text()}/ns"
    enter = [f"--{kind}={namespaces}/{kind}" for kind in ["user", "net"]]
    enter += [f"--mount={namespaces}/mnt", f"--pid={namespaces}/pid_for_children"]
    inside = ["env", "-i", "-C", dict(options)["--workdir"], PATH, *variables, *command]

    status = subprocess.run(["nsenter", "--preserve-credentials", *enter, *inside]).returncode
    sys.exit(128 - status if status < 0 else status)


command, *words = sys.argv[1:]
with open(HOME / "log", "a") as log:
    print(*sys.argv[1:], file=log)

if command in ["version", "info"]:
    print("stand-in")
elif command == "build":
    Path(words[words.index("--iidfile") + 1]).write_text("sha256:0123")
elif command == "images":
    print("box:latest 0123")
elif command == "save":
    output = words[1] if words[0] == "--output" else "/dev/stdout"
    Path(output).write_bytes((HOME / "box.tar").read_bytes())
elif command in ["compose", "image"]:
    sys.exit(1)
else:
    {"run": run, "start": start, "exec": execute}[command](words)
