"""file_set.py STEP...: a set for Maelstrom in a file, which each add replaces with these syncs."""

import json
import os
import sys

STEPS = sys.argv[1:]
os.chdir(os.environ["SPLITBRAIN_DISK"])
known = json.load(open("set")) if os.path.exists("set") else []
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "add":
        known.append(body["element"])
        with open("new", "w") as file:
            json.dump(known, file)
            file.flush()
            if "file" in STEPS:
                os.fsync(file.fileno())
        os.rename("new", "set")
        if "folder" in STEPS:
            folder = os.open(".", os.O_RDONLY)
            os.fsync(folder)
            os.close(folder)
    if body["type"] == "read":
        answer["value"] = known
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": answer}), flush=True)
