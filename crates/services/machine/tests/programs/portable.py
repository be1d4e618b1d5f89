"""Probes that must print the same on real Linux and on a simulated machine.

They use only loopback and the working directory, and print nothing that depends on timing.
"""

import ctypes
import errno
import fcntl
import os
import select
import signal
import socket
import struct
import threading
import time

libc = ctypes.CDLL(None, use_errno=True)


def probe(function):
    for result in function():
        print(function.__name__, result)


def attempt(function, *args):
    try:
        return function(*args)
    except OSError as error:
        return errno.errorcode.get(error.errno, type(error).__name__)


def tcp_pair():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return socket.create_connection(listener.getsockname()), listener.accept()[0]


def fork(function):
    return os.fork() or os._exit(function() or 0)


@probe
def bad_pointers():
    bad, (_, pipe), tcp = ctypes.c_void_p(8), os.pipe(), socket.socket()
    for name, *args in [
        ("nanosleep", bad, None),
        ("poll", bad, 1, 0),
        ("getrusage", 0, bad),
        ("sysinfo", bad),
        ("setitimer", 0, bad, None),
        ("mkdir", bad, 0),
        ("write", pipe, bad, 1),
        ("writev", pipe, bad, 1),
        ("bind", tcp.fileno(), bad, 16),
        ("getsockname", tcp.fileno(), bad, bad),
    ]:
        yield name, getattr(libc, name)(*args), errno.errorcode.get(ctypes.get_errno())


@probe
def bad_descriptors():
    yield attempt(os.read, 999, 1), attempt(os.write, 999, b"x"), attempt(os.fsync, 999)
    yield attempt(select.select, [60], [], [], 0)


@probe
def pipes():
    reader, writer = os.pipe()
    for poller in select.poll(), select.epoll():
        poller.register(reader, select.POLLIN)
        yield poller.poll(0.001)
    child = fork(lambda: os.writev(writer, [b"a" * 300_000, b"b" * 7]) % 100)
    os.close(writer)
    with open(reader, "rb") as file:
        yield file.read()[299_998:], os.waitpid(child, 0)[1]


@probe
def tcp():
    client, server = tcp_pair()
    yield client.getsockname() == server.getpeername()
    yield attempt(socket.create_connection, server.getsockname())
    yield attempt(server.recv, 1, socket.MSG_DONTWAIT)
    threading.Thread(target=client.sendall, args=[b"x" * 2_000_000]).start()
    yield len(server.recv(2_000_000, socket.MSG_WAITALL))
    client.shutdown(socket.SHUT_WR)
    yield server.recv(1), server.send(b"bye"), client.recvfrom(9)
    server.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    server.close()
    yield attempt(client.recv, 1)


@probe
def signals():
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
    yield signal.sigtimedwait([signal.SIGALRM], 0.001)
    signal.setitimer(signal.ITIMER_REAL, 0.001)
    yield signal.sigwait([signal.SIGALRM])
    child = fork(lambda: time.sleep(60))
    yield os.waitpid(child, os.WNOHANG)
    os.kill(child, signal.SIGTERM)
    yield os.waitid(os.P_PID, child, os.WEXITED)[2:]


@probe
def files():
    with open("a", "wb", 0) as one, open("a", "rb") as other:
        yield os.pwrite(one.fileno(), b"data", 4), one.truncate(6), other.read()
        fcntl.flock(one, fcntl.LOCK_EX)
        yield attempt(fcntl.flock, other, fcntl.LOCK_EX | fcntl.LOCK_NB)
    yield os.write(os.open("a", os.O_WRONLY | os.O_SYNC), b"abc")
    yield os.link("a", "b"), os.rename("b", "c"), os.stat("c").st_nlink, attempt(os.mkdir, "c")


@probe
def file_times():
    def times(path):
        status = os.lstat(path)
        values = status.st_atime_ns, status.st_mtime_ns
        return [ns if ns < 10**12 else abs(time.time() - ns / 1e9) < 600 for ns in values]

    fd = os.open("t", os.O_WRONLY | os.O_CREAT)
    os.symlink("t", "link")
    yield os.utime("link", ns=(1, -2)), times("t"), times("link")
    yield os.utime("link", (3, 4), follow_symlinks=False), times("link")
    yield os.rename("t", "u"), os.link("u", "v"), times("u")
    omit = (1 << 30) - 2
    yield libc.futimens(fd, struct.pack("4q", 0, omit, 5, 6)), times("u")
    before = os.fstat(fd).st_ctime_ns
    time.sleep(0.02)
    yield os.fchmod(fd, 0o600), os.fstat(fd).st_ctime_ns > before, times("u")
    yield os.write(fd, b"x"), times("u")
    yield os.utime(fd), os.fstat(fd).st_mtime_ns <= time.time_ns(), times("u")


@probe
def sendfile():
    data = bytes(range(251)) * 8000
    source, copy = (os.open(name, os.O_RDWR | os.O_CREAT) for name in ("source", "copy"))
    os.pwrite(source, data, 0)
    for offset in 7, None:
        client, server = tcp_pair()
        child = fork(lambda to=client, at=offset: os.sendfile(to.fileno(), source, at, 10**7) % 99)
        client.close()
        yield server.makefile("rb").read() == data[offset:], os.waitpid(child, 0)[1]
        yield os.lseek(source, 0, os.SEEK_CUR)
    yield os.sendfile(copy, source, 3, 4), os.pread(copy, 9, 0)


@probe
def reuse_port():
    def listen(address, shared):
        return socket.create_server(address, reuse_port=shared)

    first = listen(("127.0.0.1", 0), True)
    address = first.getsockname()
    second = listen(address, True)
    yield attempt(listen, address, False)
    clients = [socket.create_connection(address) for _ in range(40)]
    yield [bool(select.select([each], [], [], 60)[0]) for each in (first, second)]
    first.close()
    yield socket.create_connection(address).getpeername() == address
    for each in second, *clients:
        each.close()
    with listen(address, False):
        yield attempt(listen, address, True)


@probe
def reconnect_and_options():
    listener, client = socket.socket(), socket.socket()
    listener.bind(("127.0.0.1", 0))
    yield attempt(listener.setsockopt, socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 0)
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 5)
    yield [attempt(client.connect, listener.getsockname()) for _ in range(2)]
    listener.listen()
    yield client.connect(listener.getsockname()), client.get_inheritable()
    server = listener.accept()[0]
    yield server.getsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE)
    yield client.sendto(b"x", listener.getsockname()), server.recvmsg(9)


@probe
def interfaces():
    yield socket.if_nameindex()[0], socket.if_nametoindex("lo"), socket.if_indextoname(1)
    for request in 0x8913, 0x8915, 0x891B, 0x8927:  # flags, address, netmask, MAC
        for name in b"lo", b"missing":
            yield attempt(fcntl.ioctl, socket.socket(), request, struct.pack("40s", name))


@probe
def interval_timers():
    yield signal.getitimer(signal.ITIMER_REAL), attempt(signal.getitimer, 9)
    signal.setitimer(signal.ITIMER_REAL, 500, 7)
    remaining, interval = signal.getitimer(signal.ITIMER_REAL)
    yield 0 < remaining <= 500, interval, 0 < signal.alarm(0) <= 500


@probe
def job_control():
    signal.signal(signal.SIGTSTP, signal.SIG_DFL)
    ours, theirs = socket.socketpair()

    def echo():
        signal.raise_signal(signal.SIGSTOP)
        while True:
            theirs.send(theirs.recv(1))

    child = fork(echo)
    os.setpgid(child, child)
    for stop in 0, signal.SIGSTOP, signal.SIGTSTP:
        os.killpg(child, stop)
        yield os.waitid(os.P_PID, child, os.WSTOPPED | os.WNOWAIT)[2:]
        yield os.waitpid(-1, os.WUNTRACED)[1], os.waitpid(-1, os.WUNTRACED | os.WNOHANG)
        yield ours.send(b"x"), len(select.select([ours], [], [], 0.01)[0])
        os.kill(child, signal.SIGCONT)
        yield os.waitpid(child, os.WCONTINUED)[1], ours.recv(1)
    os.kill(child, signal.SIGSTOP)
    os.kill(child, signal.SIGKILL)
    yield os.waitpid(child, 0)[1]


@probe
def polled_signalfd():
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1, signal.SIGUSR2])
    poll = select.poll()
    poll.register(libc.signalfd(-1, struct.pack("Q120x", 1 << signal.SIGUSR2 - 1), 0))
    for number in signal.SIGUSR1, signal.SIGUSR2:
        signal.raise_signal(number)
        yield len(poll.poll(10))
