"""Runs a command, and saves what dump.sh writes meanwhile: collect.py COMMAND...

A simulated program cannot change real files, but it can print to a terminal. This script opens one,
links to it as dump.tty, and copies its output to dump.log.
"""

import os
import select
import subprocess
import sys
import tty
from pathlib import Path

reader, terminal = os.openpty()
tty.setraw(terminal)
link = Path("dump.tty")
link.unlink(missing_ok=True)
link.symlink_to(os.ttyname(terminal))

with open("dump.log", "wb") as log, subprocess.Popen(sys.argv[1:]) as command:
    while True:
        has_ended = command.poll() is not None
        if select.select([reader], [], [], 0.1)[0]:
            log.write(os.read(reader, 1 << 16))
        elif has_ended:
            break

sys.exit(command.returncode)
