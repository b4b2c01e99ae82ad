"""http_store.py NAME PORT PEERS: n1 stores the keys and replicates each PUT. The other nodes redirect clients."""
import http.client
import http.server
import sys
from typing import Dict

name, port, peers = sys.argv[1], int(sys.argv[2]), sys.argv[3]
keys: Dict[str, bytes] = {}


class Store(http.server.BaseHTTPRequestHandler):
    def respond(self, status: int, body: bytes = b"") -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def serve(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        if self.command == "COPY":
            self.respond(200)
        elif name != "n1":
            self.respond(307)
        elif self.path == "/kv/fails":
            self.respond(500)
        elif self.path == "/kv/hangs-up":
            pass
        elif self.command == "PUT":
            keys[self.path] = body
            self.respond(200 if all(map(self.copy, peers.split(","))) else 504)
        elif self.path not in keys:
            self.respond(404)
        else:
            self.respond(200, keys[self.path] if self.command == "GET" else keys.pop(self.path))

    def copy(self, peer: str) -> bool:
        connection = http.client.HTTPConnection(peer.split("=")[1], timeout=10)
        try:
            connection.request("COPY", self.path, keys[self.path])
            return connection.getresponse().status == 200
        except OSError:
            return False
        finally:
            connection.close()

    do_GET = do_PUT = do_DELETE = do_COPY = serve

    def log_message(self, format: str, *_: object) -> None:
        print(name, self.command, self.path, flush=True)


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 64


print(name, "listens on", port, "and knows", peers, flush=True)
Server(("127.0.0.1", port), Store).serve_forever()
