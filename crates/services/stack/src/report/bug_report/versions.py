"""Prints `direct|indirect NAME VERSION` for the packages that provide the modules in argv."""

import sys

# The project's own modules must not shadow the standard library, or be run at all.
if "" in sys.path:
    sys.path.remove("")

import re
from importlib.metadata import Distribution, distributions


def normalize(requirement: str) -> str:
    return re.sub(r"[-_.]+", "-", re.split(r"[^\w.-]", requirement)[0]).lower()


def modules(package: Distribution) -> "set[str]":
    files = package.read_text("top_level.txt") or package.read_text("RECORD") or ""
    return set(re.findall(r"^\w+", files, re.MULTILINE))


extra_path, *wanted = sys.argv[1:]
path = [directory for directory in extra_path.split(":") if directory] + sys.path
installed: "dict[str, Distribution]" = {}
for package in distributions(path=path):
    installed.setdefault(normalize(package.metadata["Name"] or ""), package)

direct = [name for name, package in installed.items() if not modules(package).isdisjoint(wanted)]
used = list(direct)
for name in used:
    print("direct" if name in direct else "indirect", name, installed[name].version)
    # Optional dependencies count too, because database drivers are usually optional.
    for dependency in map(normalize, installed[name].requires or []):
        if dependency in installed and dependency not in used:
            used.append(dependency)
