"""Usage: project.py CASE DIRECTORY

Makes a project from a case, in which `splitbrain sim system.toml` compares its page with Docker's.
"""

import json
import shutil
import subprocess
import sys
from pathlib import Path

from images import write_images

TOOLS = Path(__file__).parent


def main() -> None:
    case, directory = sys.argv[1], Path(sys.argv[2])
    shutil.copytree(TOOLS / "cases" / case, directory, dirs_exist_ok=True)
    write_images(directory)

    compose = ["docker-compose"] if shutil.which("docker-compose") else ["docker", "compose"]
    resolved = subprocess.check_output([*compose, "config", "--format=json"], cwd=directory)

    # An image is named after its archive, which splitbrain reads without an engine.
    system = (TOOLS / "system.toml").read_text() + "\n[machines]\n"
    for name, service in json.loads(resolved)["services"].items():
        system += f'{name}.image = "{service["image"]}"\n'

        for number, step in enumerate(service.get("pre_start", []), start=1):
            if "image" in step:
                system += f'{name}-pre-start-{number}.image = "{step["image"]}"\n'

    (directory / "system.toml").write_text(system)


if __name__ == "__main__":
    main()
