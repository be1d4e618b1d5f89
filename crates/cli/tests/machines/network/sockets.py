"""Asserts that IPv6 sockets and DNS queries work on a machine next to one named app."""

import errno
import socket
from socket import AF_INET, AF_INET6, SOCK_DGRAM, create_connection, create_server


def peer_seen_by(server: socket.socket, address: str) -> str:
    server.settimeout(1)
    client = create_connection((address, server.getsockname()[1]))
    accepted, peer = server.accept()
    assert client.getpeername()[0] == address and accepted.getpeername() == peer
    client.send(b"x")
    assert accepted.recv(1) == b"x"
    return str(peer[0])


def bind_error(family: int, address: str, port: int) -> int | None:
    try:
        socket.socket(family).bind((address, port))
    except OSError as error:
        return error.errno
    return None


assert socket.getaddrinfo(None, 80, flags=socket.AI_PASSIVE)[0][4] == ("0.0.0.0", 80)

dual = create_server(("::", 7000), family=AF_INET6, dualstack_ipv6=True)
assert dual.getsockname() == ("::", 7000, 0, 0)
assert peer_seen_by(dual, "::1") == "::1"
assert peer_seen_by(dual, "127.0.0.1") == "::ffff:127.0.0.1"
assert bind_error(AF_INET, "0.0.0.0", 7000) == errno.EADDRINUSE
assert bind_error(AF_INET6, "2001:db8::1", 0) == errno.EADDRNOTAVAIL

ipv4, ipv6 = create_server(("", 7001)), create_server(("::", 7001), family=AF_INET6)
assert peer_seen_by(ipv6, "::1") == "::1"
assert peer_seen_by(ipv4, "::ffff:127.0.0.1") == "127.0.0.1"

# The final dot makes the C library skip /etc/hosts.
app = socket.gethostbyname("app")
assert {info[4][0] for info in socket.getaddrinfo("APP.", 80)} == {app}

# Like dnspython, this does not connect its socket.
resolver, name_server = socket.socket(AF_INET, SOCK_DGRAM), ("127.0.0.11", 53)
resolver.sendto(b"id\1\0\0\1\0\0\0\0\0\0\3app\0\0\1\0\1", name_server)
response, sender = resolver.recvfrom(512)
assert sender == name_server and response.endswith(socket.inet_aton(app))
