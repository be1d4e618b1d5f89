"""Usage: images.py DIRECTORY

Writes the images of the cases, in the format of `docker save`. Each is tagged with the name of its
file, such as `box.tar`.
"""

import hashlib
import io
import json
import platform
import re
import shutil
import subprocess
import sys
import tarfile
from pathlib import Path

# The contents of a file, the target of a symbolic link, or None for a directory.
Entry = bytes | str | None


def write_images(directory: Path) -> None:
    box = box_files()
    save(directory / "box.tar", box, {"Cmd": ["sleep", "1d"]})

    seeds: dict[str, Entry] = {"seeds": None, "seeds/deep": None}
    seeds |= {"seeds/top": b"top of the image\n", "seeds/deep/leaf": b"leaf of the image\n"}
    settings: dict[str, object] = {
        "Entrypoint": ["env", "ENTRYPOINT=image"],
        "Cmd": ["sh", "-c", 'serve "command of the image"'],
        "Env": ["PATH=/bin", "COLOR=image", "SHAPE=image"],
        "Volumes": {"/seeds": {}},
        "WorkingDir": "/seeds",
    }
    save(directory / "seeded.tar", box | seeds, settings)


def box_files() -> dict[str, Entry]:
    files: dict[str, Entry] = dict.fromkeys(["bin", "etc", "tmp", "www", "www/cgi-bin"])
    files["etc/passwd"] = b"root:x:0:0::/root:/bin/sh\nweb:x:101:102::/srv:/bin/sh\n"
    files["etc/group"] = b"root:x:0:\nweb:x:102:\nstaff:x:50:web\naudio:x:29:\n"
    files["www/index.html"] = "/dev/shm/page"

    for applet in output("busybox", "--list").split():
        files[f"bin/{applet}"] = "busybox"

    # Debian's BusyBox has no flock.
    for name in ["busybox", "flock"]:
        program = shutil.which(name) or sys.exit(f"{name} is not installed")
        files[f"bin/{name}"] = Path(program).read_bytes()
        for library in re.findall(r"/\S+", output("ldd", program)):
            files[library.lstrip("/")] = Path(library).read_bytes()

    for script in sorted(Path(__file__).with_name("box").iterdir()):
        parent = "www/cgi-bin" if script.suffix == ".cgi" else "bin"
        files[f"{parent}/{script.stem}"] = script.read_bytes()

    return files


def save(path: Path, files: dict[str, Entry], settings: dict[str, object]) -> None:
    layer = pack(files)
    config = {
        "os": "linux",
        "architecture": "arm64" if platform.machine() == "aarch64" else "amd64",
        "config": settings,
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]},
    }
    image = {"Config": "config.json", "RepoTags": [f"{path.name}:latest"], "Layers": ["layer.tar"]}

    members: dict[str, Entry] = {
        "manifest.json": json.dumps([image]).encode(),
        "config.json": json.dumps(config).encode(),
        "layer.tar": layer,
    }
    path.write_bytes(pack(members))


def pack(files: dict[str, Entry]) -> bytes:
    buffer = io.BytesIO()

    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name, entry in files.items():
            member = tarfile.TarInfo(name)
            member.mode = 0o1777 if name == "tmp" else 0o755

            if entry is None:
                member.type = tarfile.DIRTYPE
                archive.addfile(member)
            elif isinstance(entry, str):
                member.type, member.linkname = tarfile.SYMTYPE, entry
                archive.addfile(member)
            else:
                member.size = len(entry)
                archive.addfile(member, io.BytesIO(entry))

    return buffer.getvalue()


def output(*command: str) -> str:
    """ldd fails for a static program, and then lists nothing."""
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


if __name__ == "__main__":
    write_images(Path(sys.argv[1]))
