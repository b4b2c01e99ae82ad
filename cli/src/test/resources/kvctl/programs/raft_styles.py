"""Correct variants of the example Raft store, which planted_bugs.py combines with each other and with bugs."""

from __future__ import annotations

import sys
from typing import Any

from raft import Body, Raft


class PreVote(Raft):
    """Starts an election only after a majority has said that it would grant its vote."""

    pre_votes: frozenset[str] = frozenset()

    def start_election(self) -> None:
        self.role = "follower"
        self.pre_votes = frozenset([self.name])
        self.reset_election_timer()
        for peer in self.peers:
            self.send(peer, {"type": "poll", "term": self.term, "last": [self.log[-1][0], len(self.log) - 1]})

    def on_poll(self, sender: str, body: Body) -> None:
        granted = body["term"] == self.term and body["last"] >= [self.log[-1][0], len(self.log) - 1]
        self.send(sender, {"type": "polled", "term": self.term, "granted": granted})

    def on_polled(self, sender: str, body: Body) -> None:
        if self.pre_votes and body["term"] == self.term and body["granted"]:
            self.pre_votes |= {sender}
            if self.is_majority(len(self.pre_votes)):
                self.pre_votes = frozenset()
                super().start_election()

    def become_follower(self) -> None:
        self.pre_votes = frozenset()
        super().become_follower()


class Forwards(Raft):
    """Greets its peers, and passes each request to the last known leader. A duplicate would be applied twice."""

    leader = "n0"

    def receive(self, message: Body) -> None:
        super().receive(message)
        if message["body"]["type"] == "init":
            for peer in self.peers:
                self.send(peer, {"type": "greeting", "term": 0})

    def on_greeting(self, sender: str, body: Body) -> None:
        pass

    def on_append(self, sender: str, body: Body) -> None:
        self.leader = sender
        super().on_append(sender, body)

    def on_request(self, request: Body) -> None:
        if self.role == "leader" or self.leader == self.name:
            super().on_request(request)
        else:
            self.send(self.leader, {"type": "relay", "term": 0, "request": request})

    def on_relay(self, sender: str, body: Body) -> None:
        super().on_request(body["request"])


class Envelope(Raft):
    """Wraps all messages between nodes in one type."""

    def send(self, dest: str, body: Body) -> None:
        super().send(dest, {"type": "raft", "message": body} if dest in self.peers else body)

    def receive(self, message: Body) -> None:
        super().receive({**message, "body": message["body"].get("message", message["body"])})


class Rpc(Raft):
    """Answers appends and vote requests with in_reply_to, so that kvctl cannot duplicate the replies."""

    last_id = 0
    request_id = 0

    def send(self, dest: str, body: Body) -> None:
        if body["type"] in ("append", "request_vote"):
            self.last_id += 1
            body = {**body, "msg_id": self.last_id}
        elif body["type"] in ("appended", "vote"):
            body = {**body, "in_reply_to": self.request_id}
        super().send(dest, body)

    def receive(self, message: Body) -> None:
        self.request_id = message["body"].get("msg_id", 0)
        super().receive(message)


class NoOp(Raft):
    """Appends an entry without an effect at the start of its term (§8)."""

    def on_vote(self, sender: str, body: Body) -> None:
        super().on_vote(sender, body)
        if self.role == "leader" and self.log[-1][0] != self.term:
            self.set_log(len(self.log), [[self.term, ["read", None]]])


class CommitsOnProgress(Raft):
    """Applies the commit rule only when an acknowledgement raises a follower's match index."""

    def advance_commit(self) -> None:
        pass

    def on_appended(self, sender: str, body: Body) -> None:
        before = dict(self.match_index)
        super().on_appended(sender, body)
        if self.match_index != before:
            super().advance_commit()


class Snapshots(Raft):
    """Sends its keys to a follower that is too far behind. The log is not compacted, so it is sent along with them."""

    def replicate(self, is_heartbeat: bool) -> None:
        for peer, index in self.next_index.items():
            if index + int(sys.argv[3]) <= self.applied:
                log = self.log[: self.applied + 1]
                self.send(peer, {"type": "snapshot", "term": self.term, "log": log, "keys": dict(self.keys)})
                self.next_index[peer] = len(log)
        super().replicate(is_heartbeat)

    def on_snapshot(self, sender: str, body: Body) -> None:
        last = len(body["log"]) - 1
        self.on_append(sender, {**body, "before": [0, 0], "commit": last, "entries": body["log"][1:]})
        if body["term"] == self.term and last > self.applied:
            self.applied = last
            self.install(body["keys"])

    def install(self, keys: dict[str, Any]) -> None:
        self.keys = keys
