"""A server for `splitbrain chaos` that takes no part in its faults. The first argument names a
further flaw, or is `none`.

All servers share one folder with a file for each key. So they answer rightly without any message.
"""
import fcntl, os, signal, socketserver, sys, threading, time

flaw, runner = sys.argv[1], os.getppid()
option = lambda name: sys.argv[sys.argv.index(name) + 1]
folder = os.path.join(option("--data"), "shared")
os.makedirs(folder, exist_ok=True)
signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
if flaw == "cannot-start":
    sys.exit("no such file: store.conf")
if flaw in ("forks", "leaves", "escapes") and os.fork():
    signal.pause()
elif flaw in ("leaves", "escapes"):
    os.setsid()
if flaw == "escapes" and os.fork():
    os._exit(0)


def execute(command, key, value=None, _=None, expected=None):
    path = os.path.join(folder, key)
    with open(path + ".lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        now = open(path).read() if os.path.exists(path) else None
        if command == "GET":
            return "$-1" if now is None else f"${len(now)}\r\n{now}"
        if flaw == "raises" and expected:
            raise KeyError(key)
        if flaw == "refuses" and int(value) % 50:
            return "-CLUSTERDOWN busy"
        if expected not in (None, now):
            return "$-1"
        with open(path + ".new", "w") as new:
            new.write(value)
        os.replace(path + ".new", path)
        return "+OK"


class Client(socketserver.StreamRequestHandler):
    def handle(self):
        while count := self.rfile.readline()[1:]:
            lines = [self.rfile.readline().decode().strip() for _ in range(2 * int(count))]
            self.wfile.write(execute(*lines[1::2]).encode() + b"\r\n")


class Probe(socketserver.StreamRequestHandler):
    def handle(self):
        self.request.recv(1000)
        self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address, daemon_threads, request_queue_size = True, True, 100


def listen(port, handler):
    threading.Thread(target=Server(("127.0.0.1", port), handler).serve_forever, daemon=True).start()


if flaw == "udp":
    gossip = socketserver.UDPServer(("127.0.0.1", int(option("--listen").split(":")[1])), Probe)
if flaw == "probes":
    listen(int(option("--probes")) + int(option("--id")[1:]) - 1, Probe)
listen(int(option("--listen").split(":")[1]), Client)
while True:
    os.kill(runner, 0)  # raises when the run is over
    time.sleep(0.05)
