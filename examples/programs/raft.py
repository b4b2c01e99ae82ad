#!/usr/bin/env python3
"""A linearizable key-value store on Raft, using the Maelstrom protocol. Sections (§) refer to the Raft paper.

    kvctl cluster up --program './raft.py {data}' --nodes 5

It has no snapshots, so its log grows without bound.
"""

from __future__ import annotations

import json
import os
import queue
import random
import sys
import threading
import time
from typing import Any, Dict

Body = Dict[str, Any]

HEARTBEAT_S = 0.1
ELECTION_TIMEOUT_S = (0.4, 0.8)
MAX_BATCH_ENTRIES = 200
FIELDS = {"read": ["key"], "write": ["key", "value"], "cas": ["key", "from", "to"]}


class Raft:
    def __init__(self, data: str) -> None:
        self.name = ""
        self.peers: list[str] = []
        # Persistent state (Figure 2). Entry i is log[i]; entry 0 is a sentinel, so the log is never empty.
        self.term = 0
        self.vote: str | None = None
        self.log: list[list[Any]] = [[0, None]]
        # Volatile state, which is reset on every start.
        self.role = "follower"
        self.commit = 0
        self.applied = 0
        self.keys: dict[str, Any] = {}
        self.votes: set[str] = set()
        self.next_index: dict[str, int] = {}
        self.match_index: dict[str, int] = {}
        self.pending: dict[int, Body] = {}  # Client requests that await a reply, by log index.
        self.deadline = 0.0  # When the next election starts or, on a leader, the next heartbeat is due.
        self.outbox: list[Body] = []
        self.unsaved: list[Body] = []
        self.reported_state: Body = {}
        self.path = os.path.join(data, "journal")
        self.load()

    # --- persistence ---

    def load(self) -> None:
        with open(self.path, "a+b") as journal:
            journal.seek(0)
            saved = journal.read()
            complete = saved[: saved.rfind(b"\n") + 1]  # A crash may have left a partial last line.
            journal.truncate(len(complete))
        for change in map(json.loads, complete.splitlines()):
            if "entries" in change:
                self.log[change["index"] :] = change["entries"]
            else:
                self.term, self.vote = change["term"], change["vote"]

    def set_term(self, term: int, vote: str | None) -> None:
        self.term, self.vote = term, vote
        self.unsaved.append({"term": term, "vote": vote})

    def set_log(self, index: int, entries: list[list[Any]]) -> None:
        self.log[index:] = entries
        self.unsaved.append({"index": index, "entries": entries})

    def save(self) -> None:
        if self.unsaved:
            with open(self.path, "a", encoding="utf-8") as journal:
                journal.writelines(json.dumps(change) + "\n" for change in self.unsaved)
                journal.flush()
                os.fsync(journal.fileno())
            self.unsaved.clear()

    # --- messages ---

    def send(self, dest: str, body: Body) -> None:
        self.outbox.append({"src": self.name, "dest": dest, "body": body})

    def reply(self, request: Body, body: Body) -> None:
        self.send(request["src"], {**body, "in_reply_to": request["body"]["msg_id"]})

    def report_state(self) -> None:
        """Reports state changes to kvctl, which displays them and checks them against Raft's safety rules."""
        first = max(1, len(self.log) - 20)
        state = {"type": "state", "role": self.role, "term": self.term, "vote": self.vote}
        log = [[term, f"{key}={new[-1]}" if new else f"read {key}"] for term, (_, key, *new) in self.log[first:]]
        state.update(commit=self.commit, first=first, log=log)
        if state != self.reported_state:
            self.reported_state = state
            self.send("kvctl", state)

    def receive(self, message: Body) -> None:
        sender, body = message["src"], message["body"]
        if sender in self.peers and body["term"] > self.term:
            self.set_term(body["term"], None)
            self.become_follower()
        if body["type"] == "init":
            self.name = body["node_id"]
            self.peers = [node for node in body["node_ids"] if node != self.name]
            self.reset_election_timer()
            self.reply(message, {"type": "init_ok"})
        elif body["type"] in FIELDS and all(field in body for field in FIELDS[body["type"]]):
            self.on_request(message)
        elif sender in self.peers:
            getattr(self, "on_" + body["type"])(sender, body)
        else:
            self.reply(message, {"type": "error", "code": 10, "text": "unknown type, or a field is missing"})

    # --- elections (§5.2) ---

    def is_majority(self, nodes: int) -> bool:
        return 2 * nodes > len(self.peers) + 1

    def reset_election_timer(self) -> None:
        self.deadline = time.monotonic() + random.uniform(*ELECTION_TIMEOUT_S)

    def become_follower(self) -> None:
        if self.role == "leader":
            self.pending.clear()  # The outcome of these requests is unknown, so they get no reply.
            self.reset_election_timer()
        self.role = "follower"

    def start_election(self) -> None:
        self.role = "candidate"
        self.set_term(self.term + 1, self.name)
        self.votes = set()
        self.reset_election_timer()
        for peer in self.peers:
            self.send(peer, {"type": "request_vote", "term": self.term, "last": [self.log[-1][0], len(self.log) - 1]})
        self.on_vote(self.name, {"term": self.term, "granted": True})

    def on_request_vote(self, sender: str, body: Body) -> None:
        is_up_to_date = body["last"] >= [self.log[-1][0], len(self.log) - 1]  # §5.4.1
        granted = body["term"] == self.term and self.vote in (None, sender) and is_up_to_date
        if granted:
            self.set_term(self.term, sender)
            self.reset_election_timer()
        self.send(sender, {"type": "vote", "term": self.term, "granted": granted})

    def on_vote(self, sender: str, body: Body) -> None:
        if self.role == "candidate" and body["term"] == self.term and body["granted"]:
            self.votes.add(sender)
            if self.is_majority(len(self.votes)):
                print(f"{self.name} leads term {self.term}", file=sys.stderr)
                self.role = "leader"
                self.next_index = dict.fromkeys(self.peers, len(self.log))
                self.match_index = dict.fromkeys(self.peers, 0)
                self.deadline = 0

    # --- log replication (§5.3) ---

    def replicate(self, is_heartbeat: bool) -> None:
        for peer, index in self.next_index.items():
            entries = self.log[index : index + MAX_BATCH_ENTRIES]
            if entries or is_heartbeat:
                body = {"type": "append", "term": self.term, "before": [self.log[index - 1][0], index - 1]}
                self.send(peer, {**body, "commit": self.commit, "entries": entries})
                self.next_index[peer] = index + len(entries)

    def on_append(self, sender: str, body: Body) -> None:
        prev_term, index = body["before"]
        if body["term"] == self.term:
            self.become_follower()
            self.reset_election_timer()
        if body["term"] < self.term or index >= len(self.log) or self.log[index][0] != prev_term:
            retry = max(0, min(index - MAX_BATCH_ENTRIES, len(self.log) - 1))
            self.send(sender, {"type": "appended", "term": self.term, "ok": False, "index": retry})
            return
        for at, entry in enumerate(body["entries"], index + 1):
            if at == len(self.log) or self.log[at][0] != entry[0]:  # Matching entries are kept.
                self.set_log(at, body["entries"][at - index - 1 :])
                break
        last = index + len(body["entries"])
        self.commit = max(self.commit, min(body["commit"], last))
        self.send(sender, {"type": "appended", "term": self.term, "ok": True, "index": last})

    def on_appended(self, sender: str, body: Body) -> None:
        if self.role == "leader" and body["term"] == self.term:
            if body["ok"]:
                self.match_index[sender] = max(self.match_index[sender], body["index"])
            else:
                self.next_index[sender] = min(self.next_index[sender], max(self.match_index[sender], body["index"]) + 1)

    def advance_commit(self) -> None:
        copies = sorted([len(self.log) - 1, *self.match_index.values()], reverse=True)
        index = copies[len(copies) // 2]
        if index > self.commit and self.may_commit(index):
            self.commit = index

    def may_commit(self, index: int) -> bool:
        """Returns whether the entry is from the current term.

        An entry from an earlier term can be overwritten even if a majority has stored it (§5.4.2, Figure 8).
        """
        return bool(self.log[index][0] == self.term)

    # --- state machine ---

    def on_request(self, request: Body) -> None:
        """Appends a request to the log. Reads are logged too, because only a majority can confirm leadership (§8)."""
        if self.role != "leader":
            self.reply(request, {"type": "error", "code": 11, "text": "not the leader"})
            return
        body = request["body"]
        self.pending[len(self.log)] = request
        command = [body["type"], *(body[field] for field in FIELDS[body["type"]])]
        self.set_log(len(self.log), [[self.term, command]])

    def execute(self, command: list[Any]) -> Body:
        kind, key = command[0], json.dumps(command[1])
        if kind != "write" and key not in self.keys:
            return {"type": "error", "code": 20, "text": "no such key"}
        if kind == "read":
            return {"type": "read_ok", "value": self.keys[key]}
        if kind == "cas" and self.keys[key] != command[2]:
            return {"type": "error", "code": 22, "text": "the key holds another value"}
        self.keys[key] = command[-1]
        return {"type": kind + "_ok"}

    def apply(self) -> None:
        while self.applied < self.commit:
            self.applied += 1
            result = self.execute(self.log[self.applied][1])
            if self.applied in self.pending:
                self.reply(self.pending.pop(self.applied), result)

    # --- event loop ---

    def step(self, messages: list[Body]) -> None:
        """Runs one event-loop iteration. Messages are sent only after the state they depend on is on disk."""
        for message in messages:
            self.receive(message)
        if self.role != "leader" and time.monotonic() >= self.deadline:
            self.start_election()
        if self.role == "leader":
            is_heartbeat = time.monotonic() >= self.deadline
            self.deadline = time.monotonic() + HEARTBEAT_S if is_heartbeat else self.deadline
            self.advance_commit()
            self.replicate(is_heartbeat)
        self.save()
        self.apply()
        if "KVCTL_NODE" in os.environ:  # Maelstrom has no node named kvctl.
            self.report_state()
        sys.stdout.writelines(json.dumps(message) + "\n" for message in self.outbox)
        sys.stdout.flush()
        self.outbox.clear()

    def run(self) -> None:
        chunks: queue.Queue[bytes] = queue.Queue(16)
        threading.Thread(target=read_input, args=(chunks,), daemon=True).start()
        unread = b""
        while True:
            try:
                chunk = chunks.get(timeout=max(0, self.deadline - time.monotonic()) if self.name else None)
                while chunk:  # Messages that arrived together share one sync.
                    unread += chunk
                    chunk = chunks.get_nowait()
                return
            except queue.Empty:
                pass
            *lines, unread = unread.split(b"\n")
            if lines or self.name:
                self.step([json.loads(line) for line in lines])


def read_input(chunks: queue.Queue[bytes]) -> None:
    """Runs on its own thread, because Windows cannot wait for standard input with a timeout."""
    for chunk in iter(lambda: os.read(0, 1 << 20), b""):
        chunks.put(chunk)
    chunks.put(b"")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: raft.py DATA_DIRECTORY")
    Raft(sys.argv[1]).run()
