"""mapped_set.py [flush]: a set for Maelstrom in a mapped file, with a fixed-size slot per add."""

import json
import mmap
import os
import sys

file = os.open(os.environ["SPLITBRAIN_DISK"] + "/set", os.O_RDWR | os.O_CREAT)
os.ftruncate(file, 1 << 20)
os.fsync(file)
journal = mmap.mmap(file, 0)
journal.seek(journal.find(b"\0"))
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "add":
        journal.write(b"%32d" % body["element"])
        if "flush" in sys.argv:
            journal.flush()
    if body["type"] == "read":
        reply["value"] = list(map(int, journal[: journal.tell()].split()))
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
