"""probes.py NAME: one small thing that a program may do. What it prints is in the trace."""

import ctypes
import fcntl
import hashlib
import mmap
import multiprocessing
import os
import select
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time


def say(*words):
    print(*words, flush=True)


def failure(action):
    try:
        return action()
    except OSError as why:
        return type(why).__name__


def chance():
    for name in range(9):
        open(f"f{name}", "w").close()
    say(
        os.stat("f1"), os.stat("f1").st_mtime_ns, os.fstat(1), os.listdir(), os.statvfs(".").f_bfree
    )
    for file in ["self/status", "self/stat", "sys/kernel/random/uuid", "meminfo", "uptime"]:
        say(hashlib.sha1(open("/proc/" + file, "rb").read()).hexdigest())
    say(
        ssl.RAND_bytes(16).hex(),
        open("/dev/urandom", "rb").read(8),
        {"a", "b", "c"},
        id(say),
        os.getpid(),
    )
    say(time.time(), time.monotonic(), time.process_time(), os.times())


def children():
    begun = time.time()
    subprocess.run("cp /bin/sleep own; ./own 1; date +%s.%N | cat", shell=True, check=True)
    sleeper = subprocess.Popen(["sleep", "100"])
    sleeper.kill()
    say(round(time.time() - begun), sleeper.wait(), multiprocessing.Pool(2).map(abs, [-1, -2]))


def racing_threads():
    order = []

    def work(name):
        for _ in range(100):  # more calls than fit into one turn
            order.append(name)
            os.write(2, b"")

    threads = [threading.Thread(target=work, args=[name]) for name in "abc"]
    for step in (threading.Thread.start, threading.Thread.join):
        list(map(step, threads))
    say("".join(order))


def late_race():
    """Two threads read, exchange something, and write, five milliseconds apart."""
    count = [0]

    def work():
        for _ in range(100):
            old = count[0]
            os.write(2, b"")
            count[0] = old + 1
            time.sleep(
                0.01 - time.time() % 0.01 + (0.005 if threading.current_thread() is other else 0)
            )

    other = threading.Timer(0.005 - time.time() % 0.01 + 0.01, work)
    other.start()
    work()
    other.join()
    say("lost" if count[0] < 200 else "none lost")


def waits():
    begun = last = time.time()
    readings = [time.monotonic_ns() for _ in range(1000)]
    assert readings == sorted(set(readings))
    while last < begun + 0.2:
        last = time.time()
    while time.time() < begun + 0.5:
        select.select([sys.stdin], [], [], 0)
    signal.signal(signal.SIGALRM, lambda *_: say("alarm", round(time.time() - begun, 1)))
    for _ in range(3):
        threading.Timer(3, int).start()
    signal.alarm(1)
    signal.pause()
    one, other = open("f", "w"), open("f", "w")
    fcntl.flock(one, fcntl.LOCK_EX)
    threading.Timer(0.5, one.close).start()
    fcntl.flock(other, fcntl.LOCK_EX)
    say("lock", round(time.time() - begun, 1))
    one, other = socket.socketpair()
    threading.Thread(target=lambda: say(len(other.recv(5_000_000, socket.MSG_WAITALL)))).start()
    one.sendall(b"x" * 5_000_000)


def spins():
    flag = []
    threading.Timer(0.1, flag.append, [1]).start()
    while not flag:
        pass


def named_pipe():
    os.mkfifo("pipe")
    begun = time.time()

    def send():
        with open("pipe", "w") as pipe:
            pipe.write("hi")

    threading.Timer(0.5, send).start()
    with open("pipe") as pipe:
        say("read", round(time.time() - begun, 1), pipe.read())

    threading.Timer(0.5, os.open, ["pipe", os.O_RDONLY]).start()
    send()
    say("write", round(time.time() - begun, 1))

    os.mkfifo("unused")
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    signal.setitimer(signal.ITIMER_REAL, 0.5)
    try:
        open("unused")
    except KeyboardInterrupt:
        say("alarm", round(time.time() - begun, 1))


def unsupported():
    ctypes.CDLL(None).semget(0, 1, 0)


def denied():
    """Says for each kind of failure whether retrying it lets time pass."""
    failure(lambda: socket.socket(socket.AF_INET6, socket.SOCK_RAW))
    failure(lambda: os.chroot("."))
    for address in ("127.0.0.1", 81), ("10.0.0.9", 81), ("db.invalid", 81), "missing":
        family = socket.AF_UNIX if address == "missing" else socket.AF_INET
        begun = time.time()
        for _ in range(100):
            failure(lambda family=family, to=address: socket.socket(family).connect(to))
        say(time.time() - begun > 1)


def mapped_file():
    """Writes two files and msyncs one. After a restart, prints their sizes."""
    if os.path.exists("mapped"):
        return say(os.path.getsize("mapped"), os.path.getsize("other"))
    other, mapped = (os.open(name, os.O_RDWR | os.O_CREAT) for name in ("other", "mapped"))
    os.write(mapped, b"x" * 8)
    if failure(lambda: os.sendfile(other, mapped, 0, 100)) != 8:
        os.write(other, b"x" * 8)
    mmap.mmap(mapped, 8).flush()


def timeouts():
    """Prints the errors of four connections, after a fault from the first second to the fifth."""
    plain, keepalive, user_timeout, unacknowledged = links = [dial(b"hash") for _ in range(4)]
    for link in keepalive, unacknowledged:
        link.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for option in socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT:
            link.setsockopt(socket.IPPROTO_TCP, option, 1)
    user_timeout.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 500)
    time.sleep(1)
    for link in plain, user_timeout, unacknowledged:
        link.send(b"x")
    time.sleep(5)
    say("errors:", *(link.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) for link in links))


def clocks():
    """Waits two seconds for a connection and one more for nothing, and prints the clocks."""
    listener = socket.create_server(("", 80))
    monotonic, wall, modified = time.monotonic(), time.time(), os.stat(".").st_mtime
    for sockets, timeout in ([listener], 2), ([], 1):
        ready = select.select(sockets, [], [], timeout)[0]
        say(len(ready), round(time.monotonic() - monotonic), round(time.time() - wall))
    assert os.stat(".").st_mtime == modified


def disk_space():
    """Prints the errno of calls that need space, and then of calls that do not."""

    def errno(call, *args):
        try:
            call(*args)
        except OSError as error:
            return error.errno
        return 0

    file = os.open("file", os.O_RDWR | os.O_CREAT)
    size = os.fstat(file).st_size
    say(
        errno(os.pwrite, file, b"x", size),
        errno(os.posix_fallocate, file, size, 8),
        errno(open, f"file{size}", "w"),
        errno(os.mkdir, f"directory{size}"),
    )
    say(errno(os.pwrite, file, b"y", 0), errno(os.fsync, file), errno(os.mkdir, "file"))


def silent_peers():
    """Writes to four connections, and prints when and how each one fails."""
    listener = socket.create_server(("", 80))
    links = {listener.accept()[0]: number for number in range(4)}
    for link, number in links.items():
        link.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, number < 2)
        for option in socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT:
            link.setsockopt(socket.IPPROTO_TCP, option, 3)
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 5000 * (number == 2))
        link.send(b"x")
    begun = time.time()
    while True:
        for link in select.select(links, [], [])[0]:
            error = link.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
            say(links.pop(link), error, round(time.time() - begun))


def many_sockets():
    """Prints the supervisor's growth in KiB, and checks that older sockets still work."""

    def memory():
        # Unlike read, pread is not intercepted, and shows the real numbers.
        return 4 * int(os.pread(os.open("/proc/1/statm", os.O_RDONLY), 99, 0).split()[5])

    listener = socket.create_server(("", 80))
    client, before = socket.create_connection(("127.0.0.1", 80)), memory()
    for _ in range(5000):
        with socket.socket() as link:
            link.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    assert listener.accept()[1] == client.getsockname()
    say(memory() - before)


def cycle_counter():
    # A function that returns the counter, using `rdtsc` or `mrs x0, cntvct_el0`.
    code = {"x86_64": "0f31c3", "aarch64": "40e03bd5c0035fd6"}[os.uname().machine]
    page = mmap.mmap(-1, 8, prot=mmap.PROT_READ | mmap.PROT_WRITE | mmap.PROT_EXEC)
    page.write(bytes.fromhex(code))
    read = ctypes.CFUNCTYPE(ctypes.c_uint32)(ctypes.addressof(ctypes.c_char.from_buffer(page)))
    start = read()
    time.sleep(2)
    say((read() - start) % 2**32 // 10**6)


def spin_lock():
    libc, lock = ctypes.CDLL(None), ctypes.byref(ctypes.c_int())

    def unlock():
        for _ in range(1000):
            os.write(2, b"")
        libc.pthread_spin_unlock(lock)

    libc.pthread_spin_init(lock, 0)
    libc.pthread_spin_lock(lock)
    threading.Thread(target=unlock).start()
    libc.pthread_spin_lock(lock)
    say(time.monotonic_ns())


def file_status():
    """Prints whether `stat` says the same about an absolute path as about a relative one."""
    os.symlink("/dev/stdout", "output")
    os.symlink("missing", "dangling")
    for name in ".", "output", "dangling", "missing", "/dev/null", "/dev/null/x", __file__:
        paths = os.path.abspath(name), os.path.relpath(name)
        for call in os.stat, os.lstat:
            found = [failure(lambda call=call, path=path: call(path)) for path in paths]
            sizes = [[getattr(it, "st_" + key, 0) for key in ("rdev", "blocks")] for it in found]
            say(found[0] == found[1] and sizes[0] == sizes[1])


def outside():
    say(failure(lambda: socket.create_connection(("192.0.2.1", 80))))
    say(failure(lambda: socket.create_connection(("elsewhere.invalid", 80))))


def server():
    """Reads a word, and then does what it says."""
    listener = socket.create_server(("", 80))

    def serve(link):
        word = failure(lambda: link.recv(4))
        if word == b"slow":
            time.sleep(2)
        if word == b"quit":
            time.sleep(0.1)
        else:
            failure(
                lambda: link.sendall(hashlib.sha1(link.makefile("rb").read()).hexdigest().encode())
            )
        link.close()

    while True:
        threading.Thread(target=serve, args=[listener.accept()[0]]).start()


def dial(word):
    time.sleep(0.2)
    link = socket.create_connection(("n1", 80))
    link.sendall(word)
    return link


def connections():
    link = dial(b"hash")
    say(link.getsockname()[0], link.getpeername())
    say(
        failure(lambda: socket.create_connection(("n1", 81))),
        failure(lambda: socket.create_connection(("n1", 81), 1)),
    )
    body = os.urandom(10_000_000)
    link.sendall(body)
    link.shutdown(socket.SHUT_WR)
    say(link.recv(99) == hashlib.sha1(body).hexdigest().encode(), link.recv(99))
    link, begun = dial(b"slow"), time.time()
    link.sendall(body)
    say("waited", int(time.time() - begun))
    link = dial(b"quit and more")
    say(failure(lambda: link.recv(99)))


def bystander():
    """Waits on a connection, while a fault lasts from the first second to the second."""
    begun, link = time.time(), dial(b"hash")
    link.settimeout(1.3)
    say(failure(lambda: link.recv(99)))
    time.sleep(1.5 - (time.time() - begun) if time.time() - begun < 1.5 else 0)
    link.settimeout(None)
    say(failure(lambda: socket.create_connection(("n1", 80), 0.1) and "connected"))
    link.sendall(b"more")
    failure(lambda: link.shutdown(socket.SHUT_WR))
    answer = failure(lambda: link.recv(99))
    say("answer" if len(answer) == 40 else answer, "after", int(time.time() - begun))


def writer():
    """At its first start, it writes. At the second, it says what is left."""
    if os.path.exists("synced"):
        return say(*(f"{name}:{os.path.getsize(name)}" for name in sorted(os.listdir())))
    for name in ("old", "synced"):
        with open(name, "wb", 0) as file:
            file.write(b"x" * 10)
            os.fsync(file.fileno())
    with open("synced", "ab", 0) as file:
        file.write(b"y" * 100)
        file.write(b"z" * 2000)
    os.rename("old", "renamed")
    open("unsynced", "wb", 0).write(b"x" * 7)


globals()[sys.argv[1]]()
