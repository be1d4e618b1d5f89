"""A set that only grows, for the workload g-set. The argument names its flaw, or is `none`.

Without a flaw, a node has its elements on its disk, and tells the others of them again and again.
"""
import json, os, signal, sys, threading, time, traceback

flaw, output, memory = sys.argv[1], threading.Lock(), set()
runner = os.getppid()
if flaw == "escapes" and os.fork():
    signal.pause()
elif flaw == "escapes":
    os.setsid()
    if os.fork():
        os._exit(0)


def folder():
    path = os.path.join(os.environ["SPLITBRAIN_DISK"], "all" if flaw == "shares" else me)
    os.makedirs(path, exist_ok=True)
    return path


def elements():
    return list(memory) if flaw == "forgets" else [int(name) for name in os.listdir(folder())]


def keep(new):
    for element in set(new) - set(elements()):
        if flaw == "forgets":
            memory.add(element)
        else:
            open(os.path.join(folder(), str(element)), "w").close()


def send(to, **body):
    with output:
        print(json.dumps({"src": me, "dest": to, "body": body}), flush=True)


def gossip(others):
    turn = 0
    while True:
        turn = (turn + 1) % (0 if flaw == "loses-its-thread" else len(others))
        send(others[turn], type="gossip", elements=elements())
        time.sleep(0.03)


def answer(body):
    if body["type"] == "read":
        return {"type": "read_ok", "value": elements()}
    if flaw == "refuses" and body["msg_id"] % 50:
        return {"type": "error", "code": 11}
    keep([body["element"]])
    return {"type": "add_ok"}


if flaw == "complains":
    try:
        raise LookupError("\x1b[2J")
    except LookupError:
        traceback.print_exc()
if flaw == "ends-badly":
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    if body["type"] == "init":
        me = body["node_id"]
        send(message["src"], type="init_ok", in_reply_to=body["msg_id"])
        others = [node for node in body["node_ids"] if node != me]
        if others and flaw != "shares":
            threading.Thread(target=gossip, args=(others,), daemon=True).start()
    elif body["type"] == "gossip":
        keep(body["elements"])
    else:
        send(message["src"], in_reply_to=body["msg_id"], **answer(body))
if flaw == "ends-badly":
    raise EOFError("no more input")
while flaw == "escapes":
    os.kill(runner, 0)  # raises when the test is over
    time.sleep(0.05)
