#!/usr/bin/env python3
"""A starting point for your own replicated key-value store, using the Maelstrom protocol.

    kvctl verify --program 'python3 starter.py {data}'

The first node keeps all data in memory, and the other nodes refuse requests. Nothing is replicated or saved, so the
store passes only the scenarios Startup, Operations and Concurrent.
"""

from __future__ import annotations

import json
import os
import queue
import sys
import threading
import time
from typing import Any, Dict

Body = Dict[str, Any]

TICK_S = 0.05

# Maelstrom's error codes. Each of these guarantees that the request had no effect.
NOT_SUPPORTED = 10
TEMPORARILY_UNAVAILABLE = 11
KEY_DOES_NOT_EXIST = 20
PRECONDITION_FAILED = 22


def error(code: int, text: str) -> Body:
    return {"type": "error", "code": code, "text": text}


class Node:
    def __init__(self, data_dir: str) -> None:
        self.data_dir = data_dir  # Files in this directory survive a crash of the node.
        self.name = ""
        self.nodes: list[str] = []  # The names of all nodes, including this one.
        self.store: dict[Any, Any] = {}

    def send(self, dest: str, body: Body) -> None:
        """Sends a message to a node or a client. Messages between nodes can be lost, delayed or reordered."""
        print(json.dumps({"src": self.name, "dest": dest, "body": body}), flush=True)

    def reply(self, request: Body, body: Body) -> None:
        self.send(request["src"], {**body, "in_reply_to": request["body"]["msg_id"]})

    def log(self, text: str) -> None:
        """Writes to standard error, because standard output is reserved for messages."""
        print(text, file=sys.stderr, flush=True)

    def on_message(self, message: Body) -> None:
        body = message["body"]
        if body["type"] == "init":
            self.name, self.nodes = body["node_id"], body["node_ids"]
            self.log(f"{self.name} has started")
            self.reply(message, {"type": "init_ok"})
        elif body["type"] in ("read", "write", "cas"):
            if self.name == self.nodes[0]:
                self.reply(message, self.execute(body))
            else:
                self.reply(message, error(TEMPORARILY_UNAVAILABLE, "try another node"))
        elif message["src"] in self.nodes:
            self.on_peer_message(message["src"], body)
        else:
            self.reply(message, error(NOT_SUPPORTED, "unknown type"))

    def on_peer_message(self, sender: str, body: Body) -> None:
        """Handles a message from another node. Add your own message types here."""

    def on_tick(self) -> None:
        """Runs about every TICK_S seconds after init. Compare your deadlines with time.monotonic() here."""

    def execute(self, request: Body) -> Body:
        """Applies a read, write or cas to the store, and returns the reply."""
        kind, key = request["type"], request["key"]
        if kind != "write" and key not in self.store:
            return error(KEY_DOES_NOT_EXIST, "no such key")
        if kind == "read":
            return {"type": "read_ok", "value": self.store[key]}
        if kind == "cas" and self.store[key] != request["from"]:
            return error(PRECONDITION_FAILED, "the key holds another value")
        self.store[key] = request["to" if kind == "cas" else "value"]
        return {"type": kind + "_ok"}

    def run(self) -> None:
        """Runs the event loop until the input ends. All handlers run on this thread, so they need no locks."""
        chunks: queue.Queue[bytes] = queue.Queue(16)
        threading.Thread(target=read_input, args=(chunks,), daemon=True).start()
        unread = b""
        next_tick = time.monotonic()
        while True:
            try:
                chunk = chunks.get(timeout=max(0, next_tick - time.monotonic()))
            except queue.Empty:
                pass
            else:
                if not chunk:
                    return
                *lines, unread = (unread + chunk).split(b"\n")
                for line in lines:
                    self.on_message(json.loads(line))
            if time.monotonic() >= next_tick:
                next_tick = time.monotonic() + TICK_S
                if self.name:
                    self.on_tick()


def read_input(chunks: queue.Queue[bytes]) -> None:
    """Runs on its own thread, because Windows cannot wait for standard input with a timeout."""
    for chunk in iter(lambda: os.read(0, 1 << 20), b""):
        chunks.put(chunk)
    chunks.put(b"")


if __name__ == "__main__":
    Node(sys.argv[1] if len(sys.argv) > 1 else ".").run()
