"""Writes an image with the static BusyBox, in the format of `docker save`.

Usage: image.py ARCHIVE [CONFIG [FILES]]. CONFIG adds keys to the image's config, and FILES maps
further paths to their texts. Both are JSON objects.
"""

import hashlib
import io
import json
import platform
import shutil
import subprocess
import sys
import tarfile
from pathlib import Path


def pack(files, applets=()):
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name, data in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(data), 0o755
            archive.addfile(entry, io.BytesIO(data))
        for name in applets:
            entry = tarfile.TarInfo(f"bin/{name}")
            entry.type, entry.linkname = tarfile.SYMTYPE, "busybox"
            archive.addfile(entry)
    return buffer.getvalue()


target, settings, texts = (sys.argv[1:] + ["{}", "{}"])[:3]

busybox = shutil.which("busybox")
applets = set(subprocess.check_output([busybox, "--list"], text=True).split()) - {"busybox"}
files = {"bin/busybox": Path(busybox).read_bytes(), "etc/passwd": b"root:x:0:0::/:/bin/sh\n"}
files.update({path.lstrip("/"): text.encode() for path, text in json.loads(texts).items()})
layer = pack(files, sorted(applets))

config = {
    "os": "linux",
    "architecture": "arm64" if platform.machine() == "aarch64" else "amd64",
    "config": {"Cmd": ["sh"], **json.loads(settings)},
    "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer).hexdigest()]},
}
manifest = [{"Config": "config.json", "Layers": ["layer.tar"]}]
members = {
    "manifest.json": json.dumps(manifest).encode(),
    "config.json": json.dumps(config).encode(),
    "layer.tar": layer,
}
Path(target).write_bytes(pack(members))
