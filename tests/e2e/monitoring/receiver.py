#!/usr/bin/env python3
"""receiver.py FOLDER: the world outside a cluster. It appends what it accepts to files in FOLDER, one JSON document per line.

Port 9080 takes webhooks, and 9025 mail. Port 9443 is Dynatrace's OTLP API as its reference describes it; it answers 503 while
the file `down` exists."""

import gzip
import json
import re
import socketserver
import ssl
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

FOLDER = Path(sys.argv[1])
ADDRESS = "10.77.0.1"
LOCK = threading.Lock()


def record(name, document):
    with LOCK, open(FOLDER / f"{name}.jsonl", "a") as file:
        file.write(json.dumps(document) + "\n")


class Webhook(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        status, text = self.accept(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def accept(self, body):
        record(self.path.split("/")[1], json.loads(body))
        return 200, b"ok"

    def log_message(self, *_):
        pass


class Dynatrace(Webhook):
    def accept(self, body):
        if self.path != "/api/v2/otlp/v1/logs":
            return 404, b""
        if self.headers["Authorization"] != "Api-Token " + (FOLDER / "token").read_text().strip():
            return 401, b""
        if self.headers["Content-Type"] != "application/x-protobuf":
            return 415, b""
        if self.headers["Content-Encoding"] == "gzip":
            body = gzip.decompress(body)
        if len(body) > 10_000_000:
            return 413, b""
        if (FOLDER / "down").exists():
            return 503, b""
        record("dynatrace", [int(number) for number in re.findall(rb"numbered (\d+) \.", body)])
        return 200, b""


class Mail(socketserver.StreamRequestHandler):
    def handle(self):
        self.wfile.write(b"220 lab\r\n")
        for line in self.rfile:
            if line.startswith(b"DATA"):
                self.wfile.write(b"354 go on\r\n")
                record("mail", b"".join(iter(self.rfile.readline, b".\r\n")).decode())
            self.wfile.write(b"221 bye\r\n" if line.startswith(b"QUIT") else b"250 ok\r\n")


context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(FOLDER / "server.crt", FOLDER / "server.key")
dynatrace = ThreadingHTTPServer((ADDRESS, 9443), Dynatrace)
dynatrace.socket = context.wrap_socket(dynatrace.socket, server_side=True)
for server in [dynatrace, socketserver.ThreadingTCPServer((ADDRESS, 9025), Mail)]:
    threading.Thread(target=server.serve_forever, daemon=True).start()
ThreadingHTTPServer((ADDRESS, 9080), Webhook).serve_forever()
