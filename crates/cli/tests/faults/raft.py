"""A small Raft for the workload lin-kv. With the argument `disk`, it keeps its term, its vote and
its log in a file; with `memory`, it keeps nothing.

Reads go through the log, too. Each message to a follower has all entries that it may lack.
"""
import json, os, queue, random, sys, threading, time

inbox, outbox = queue.Queue(), []
threading.Thread(target=lambda: [inbox.put(line) for line in sys.stdin], daemon=True).start()
init = json.loads(inbox.get())
me, nodes = init["body"]["node_id"], init["body"]["node_ids"]
os.makedirs(os.environ["SPLITBRAIN_DISK"], exist_ok=True)
file = os.path.join(os.environ["SPLITBRAIN_DISK"], me)
kept = json.load(open(file)) if os.path.exists(file) else [0, None, [[0, None]]]
(term, vote, log), saved = kept, None
leader, votes, known, sent, committed, applied, table = None, set(), {}, {}, 0, 0, {}


def send(to, kind, **body):
    outbox.append({"src": me, "dest": to, "body": {"type": kind, **body}})


def later():
    return time.monotonic() + (0.05 if leader == me else random.uniform(0.3, 0.6))


def replicate():
    for node in nodes:
        if node != me:
            after = sent.get(node, len(log) - 1)
            send(node, "append", term=term, after=after, of=log[after][0], entries=log[after + 1:],
                 committed=committed)


def execute(body, client):
    kind, now, answer = body["type"], table.get(body["key"]), {}
    if kind != "write" and now is None or kind == "cas" and now != body["from"]:
        kind, answer = "error", {"code": 20 if now is None else 22}
    elif kind == "read":
        answer = {"value": now}
    else:
        table[body["key"]] = body.get("to", body.get("value"))
    if client:
        send(client, kind + "_ok" * (kind != "error"), in_reply_to=body["msg_id"], **answer)


send(init["src"], "init_ok", in_reply_to=init["body"]["msg_id"])
due, waiting = later(), {}
while True:
    if sys.argv[1] == "disk" and saved != (state := json.dumps([term, vote, log])):
        with open(file + ".new", "w") as new:
            new.write(saved := state)
        os.replace(file + ".new", file)
    while outbox:
        print(json.dumps(outbox.pop(0)), flush=True)
    try:
        message = json.loads(inbox.get(timeout=max(due - time.monotonic(), 0)))
    except queue.Empty:
        if leader == me:
            replicate()
        else:
            term, vote, votes, leader = term + 1, me, {me}, None
            for node in nodes:
                send(node, "ask", term=term, last=[log[-1][0], len(log)])
        due = later()
        continue
    src, body = message["src"], message["body"]
    kind = body["type"]
    if body.get("term", term) > term:
        term, vote, votes, leader = body["term"], None, set(), None
    if body.get("term", term) < term:
        continue
    if kind == "ask":
        if vote in (None, src) and body["last"] >= [log[-1][0], len(log)]:
            vote, due = src, later()
            send(src, "vote", term=term)
    elif kind == "vote":
        votes.add(src)
        if leader is None and vote == me and 2 * len(votes) > len(nodes):
            leader, known, sent, waiting, due = me, {}, {}, {}, 0
            log.append([term, None])
    elif kind == "append":
        leader, after = src, body["after"]
        due, fits = later(), after < len(log) and log[after][0] == body["of"]
        for at, entry in enumerate(body["entries"] if fits else [], after + 1):
            if at >= len(log) or log[at][0] != entry[0]:
                log[at:] = [entry]
        has = after + len(body["entries"]) if fits else 0
        committed = max(committed, min(has, body["committed"]))
        send(src, "has", term=term, has=has)
    elif kind == "has":
        if leader == me:
            sent[src] = known[src] = min(body["has"], len(log) - 1)
            most = sorted([len(log) - 1] + [known.get(node, 0) for node in nodes if node != me])
            if log[most[(len(nodes) - 1) // 2]][0] == term:
                committed = max(committed, most[(len(nodes) - 1) // 2])
    elif leader == me:
        request = body["request"] if kind == "forward" else message
        waiting[len(log)] = request["src"]
        log.append([term, request["body"]])
        replicate()
    elif leader and kind != "forward":
        send(leader, "forward", request=message)
    elif kind != "forward":
        send(src, "error", in_reply_to=body["msg_id"], code=11)
    while applied < min(committed, len(log) - 1):
        applied += 1
        if log[applied][1]:
            execute(log[applied][1], waiting.pop(applied, None) if leader == me else None)
