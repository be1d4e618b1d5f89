"""Serves functions such as `post_order(user, *path, **fields)`. FIXED=1 fixes every bug."""

import json
import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import Request, urlopen

FIXED = os.environ["FIXED"] == "1"


def call(url, key=None, timeout=5, **fields):
    headers = {"Idempotency-Key": key} if key else {}
    with urlopen(Request(url, json.dumps(fields).encode(), headers), timeout=timeout) as response:
        return json.load(response)


def serve(endpoints):
    class Handler(BaseHTTPRequestHandler):
        def respond(self):
            _, name, *path = self.path.split("/")
            fields = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
            if key := self.headers["Idempotency-Key"]:
                fields["key"] = key
            endpoint = endpoints[f"{self.command.lower()}_{name}"]
            try:
                status, body = endpoint(self.headers["Authorization"], *path, **fields) or (200, {})
            except Exception as error:
                status, body = 500, {"exception": type(error).__name__}
            self.send_response_only(status)
            self.end_headers()
            self.wfile.write(json.dumps(body).encode())

        do_GET = do_POST = respond

    ThreadingHTTPServer.request_queue_size = 64
    ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
