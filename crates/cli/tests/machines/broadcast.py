"""broadcast.py [FLAW]: an ordinary program for Maelstrom, with threads and a real clock."""

import json
import sys
import threading
import time

FLAW = sys.argv[1:]
lock, known, peers, me = threading.Lock(), set(), [], None


def send(to, **body):
    with lock:
        print(json.dumps({"src": me, "dest": to, "body": body}), flush=True)


def gossip():
    while True:
        time.sleep(0.5)
        for peer in peers:
            send(peer, type="gossip", messages=sorted(known))


if "once" not in FLAW:
    threading.Thread(target=gossip, daemon=True).start()
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    kind, answer = body["type"], {}
    if kind == "init":
        me, init = body["node_id"], message
        assert body["node_ids"][0] == "n0", "it counts from n0"
        assert "pairs" not in FLAW or len(body["node_ids"]) > 2, "it needs three nodes"
        peers = [node for node in body["node_ids"] if node != me]
        # It is ready only when a service has answered.
        send("seq-kv", type="write", key=me, value=0, msg_id=1)
    elif kind == "write_ok":
        send(
            init["src"],
            type="init_ok",
            in_reply_to=init["body"]["msg_id"],
            lockstep="lockstep" in FLAW,
        )
        init = None
    elif kind == "gossip":
        known.update(body["messages"])
    else:
        assert init is None, "a request has come before init_ok"
        if kind == "broadcast":
            known.add(body["message"])
            for peer in peers if "once" in FLAW else []:
                send(peer, type="gossip", messages=[body["message"]])
        if kind == "read":
            answer = {"messages": sorted(known)}
        if "real" in FLAW:
            # The test keeps changing this file, so each run finds something else in it.
            with open("counter") as file:
                answer["number"] = file.read()
        send(message["src"], type=kind + "_ok", in_reply_to=body["msg_id"], **answer)
    if "lockstep" in FLAW:
        print('{"body":{"type":"yield","wake_ms":null}}', flush=True)
