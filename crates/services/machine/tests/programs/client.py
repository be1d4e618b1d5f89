"""client.py KIND HOST[:PORT]...: takes the requests of the workload g-set, and asks a real
server."""

import base64
import collections
import contextlib
import http.client
import json
import socket
import struct
import sys
import threading

KIND, HOSTS = sys.argv[1], sys.argv[2:]
PATIENCE = 0.8
IDLE = collections.defaultdict(list)
PRIMARY = HOSTS[1:] or ["primary"]
RANDOM_HEADERS = []


@contextlib.contextmanager
def pooled(address, connect):
    """A connection that is kept for later requests, unless it fails."""
    try:
        link = IDLE[address].pop()
    except IndexError:
        link = connect()
    yield link
    IDLE[address].append(link)


def resolve(host, default_port):
    name, _, port = host.partition(":")
    return name, int(port or default_port)


def dial(address, patience=PATIENCE):
    return socket.create_connection(resolve(*address), patience).makefile("rwb")


def redis(host, *words, port=6379, patience=PATIENCE):
    def value(link):
        line = link.readline()
        if line[:1] == b"*":
            return [value(link) for _ in range(int(line[1:]))]
        if line[:1] in (b"-", b""):
            raise OSError(line)
        return (link.readline() if line[:1] == b"$" else line[1:]).decode().strip()

    with pooled((host, port), lambda: dial((host, port), patience)) as link:
        link.write(" ".join(map(str, words)).encode() + b"\r\n")
        link.flush()
        return value(link)


def postgres(host, query):
    def exchange(link, kind, body):
        link.write(kind + struct.pack("!I", len(body) + 4) + body)
        link.flush()
        rows = []
        while kind != b"Z":
            kind, length = struct.unpack("!cI", link.read(5))
            body = link.read(length - 4)
            if kind == b"E":
                raise OSError(body)
            rows += [body[6:]] if kind == b"D" else []
        return rows

    def connect():
        link = dial((host, 5432))
        exchange(link, b"", b"\0\3\0\0user\0postgres\0database\0postgres\0\0")
        return link

    with pooled(host, connect) as link:
        return exchange(link, b"Q", query.encode() + b"\0")


def post(host, port, path, body):
    address = resolve(host, port)
    with pooled(host, lambda: http.client.HTTPConnection(*address, timeout=PATIENCE)) as link:
        link.request("POST", path, body.encode())
        answer = link.getresponse()
        if answer.status != 200:
            raise OSError(answer.status)
        RANDOM_HEADERS.append(answer.getheader("chance"))
        return answer.read()


def ask(host, element):
    """Adds an element, or reads all."""
    if KIND == "sentinel":
        # While the sentinel does not answer, the last primary is the best guess.
        with contextlib.suppress(OSError):
            PRIMARY[:] = redis(
                host, "sentinel", "get-master-addr-by-name", "set", port=26379, patience=0.1
            )
        host = ":".join(PRIMARY)
    if KIND in ("redis", "sentinel"):
        return (
            redis(host, "smembers", "s") if element is None else redis(host, "sadd", "s", element)
        )
    if KIND == "postgres":
        return postgres(
            host, "select e from s" if element is None else f"insert into s values ({element})"
        )
    if KIND == "etcd":
        if element is not None:
            return post(
                host,
                2379,
                "/v3/kv/put",
                json.dumps({"key": base64.b64encode(b"%d" % element).decode()}),
            )
        found = json.loads(post(host, 2379, "/v3/kv/range", '{"key": "MA==", "range_end": "Og=="}'))
        return [base64.b64decode(it["key"]) for it in found.get("kvs", [])]
    return post(host, 8080, "/", "" if element is None else f"{element}\n").split()


def serve(message):
    body = message["body"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    try:
        if body["type"] != "init":
            found = ask(HOSTS[body["msg_id"] % len(HOSTS)], body.get("element"))
            answer.update({"value": sorted(set(map(int, found)))} if body["type"] == "read" else {})
    except (OSError, struct.error, http.client.HTTPException) as why:
        answer.update(type="error", code=13, text=type(why).__name__)
    with LOCK:
        sys.stdout.write(
            json.dumps({"src": message["dest"], "dest": message["src"], "body": answer}) + "\n"
        )
        sys.stdout.flush()


LOCK = threading.Lock()
if __name__ == "__main__":
    for line in sys.stdin:
        threading.Thread(target=serve, args=[json.loads(line)]).start()
