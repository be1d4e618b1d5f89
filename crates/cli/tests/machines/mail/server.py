"""A mail server that discards its messages."""

import os, socketserver

class Mail(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        self.wfile.write(b"220 ready\r\n")
        for line in map(bytes.upper, self.rfile):
            if line == b"DATA\r\n":
                self.wfile.write(b"354 Go on\r\n")
                while self.rfile.readline() not in (b".\r\n", b""):
                    pass
            self.wfile.write(b"221 Bye\r\n" if line == b"QUIT\r\n" else b"250 OK\r\n")

socketserver.TCPServer(("0.0.0.0", int(os.environ["PORT"])), Mail).serve_forever()
