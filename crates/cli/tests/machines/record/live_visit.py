"""Uses each of the live connections in live.js, and fails unless it works."""

import socket
import sys
from urllib.parse import urlparse
from urllib.request import ProxyHandler, build_opener

URL = sys.argv[1]
fetch = build_opener(ProxyHandler({})).open


def receive(connection, expected):
    received = b""
    while expected not in received:
        more = connection.recv(4096)
        assert more, received
        received += more


with socket.create_connection(("localhost", urlparse(URL).port), 120) as connection:
    connection.sendall(
        b"GET /chat HTTP/1.1\r\nHost: localhost\r\n"
        b"Upgrade: websocket\r\nConnection: Upgrade\r\n\r\n"
    )
    receive(connection, b"\r\n\r\n")
    for frame in (b"\x81hello", b"\x81again"):
        connection.sendall(frame)
        receive(connection, frame)

assert fetch(f"{URL}/events", timeout=120).readline() == b"data: first\n"
if "--writes" in sys.argv:
    assert fetch(f"{URL}/endless", b"a=1", timeout=120).readline() == b"data: first\n"
    assert fetch(f"{URL}/ask", b"a=2", timeout=120).read().endswith(b"data: last\n\n")
