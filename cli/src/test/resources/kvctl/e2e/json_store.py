"""json_store.py NAME PORT PEER_PORT PEERS DATA: n1 stores the keys, and pings its peer's peer port before each write."""

import http.server
import json
import os
import socket
import socketserver
import sys
import threading
from typing import Any, Dict

name, port, peer_port, peer, data = sys.argv[1:]
items: Dict[str, Any] = {}


class Store(http.server.BaseHTTPRequestHandler):
    def respond(self, status: int, item: Any = None) -> None:
        body = json.dumps({"item": item}).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self) -> None:
        self.respond(200 if name == "n1" else 503, items.get(self.path.split("/")[-1]))

    def do_POST(self) -> None:
        item = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if name == "n1":
            with socket.create_connection(("127.0.0.1", int(peer.split(":")[1]))) as link:
                link.sendall(b"ping\n")
                assert link.makefile().readline() == "pong\n"
            items[item["key"]] = item
        self.respond(200 if name == "n1" else 503)


class Peer(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        if self.rfile.readline():
            self.wfile.write(b"pong\n")


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 64


# A checkpoint must skip this socket file.
os.chdir(data)
if not os.path.exists("control"):
    socket.socket(socket.AF_UNIX).bind("control")

threading.Thread(target=Server(("127.0.0.1", int(peer_port)), Peer).serve_forever, daemon=True).start()
Server(("127.0.0.1", int(port)), Store).serve_forever()
