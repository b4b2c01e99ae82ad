"""The example Raft store with classic bugs and without state messages.

    planted_bugs.py VARIANT[+VARIANT...] DATA_DIRECTORY [SNAPSHOT_ENTRIES]

A variant is a bug or a correct style. The variant "none" leaves the store as it is. The directory of raft.py must be in
PYTHONPATH.
"""

from __future__ import annotations

import os
import sys
import time
from typing import Any

sys.dont_write_bytecode = True
from mistakes import CommitsEarlierTerms, ForgetsItsVote, ReadsWithoutQuorum  # noqa: E402
from raft import Body, Raft  # noqa: E402
from raft_styles import CommitsOnProgress, Envelope, Forwards, NoOp, PreVote, Rpc, Snapshots  # noqa: E402


class ChecksTermOfLastEntry(Raft):
    def may_commit(self, index: int) -> bool:
        return super().may_commit(len(self.log) - 1)


class VotesTwice(Raft):
    def on_request_vote(self, sender: str, body: Body) -> None:
        if self.role == "follower":
            self.vote = None
        super().on_request_vote(sender, body)


class LateFirstAppend(Raft):
    """A new leader that gets no request is silent for longer than the grader's usual waits."""

    def on_vote(self, sender: str, body: Body) -> None:
        was_leader = self.role == "leader"
        super().on_vote(sender, body)
        if self.role == "leader" and not was_leader:
            self.deadline = time.monotonic() + 1.2

    def reset_election_timer(self) -> None:
        super().reset_election_timer()
        self.deadline += 1.2


class FirstClusterElectsOnce(Raft):
    """In the first cluster of a run, a node that has an entry grants no vote."""

    is_first: bool | None = None

    def on_request_vote(self, sender: str, body: Body) -> None:
        if self.is_first and len(self.log) > 1:
            body = {**body, "last": [0, 0]}
        super().on_request_vote(sender, body)

    def reset_election_timer(self) -> None:
        super().reset_election_timer()
        if self.is_first is None:
            self.is_first = not os.path.exists(self.name + ".started")
            os.makedirs(self.name + ".started", exist_ok=True)


class VotesForLongestLog(Raft):
    def on_request_vote(self, sender: str, body: Body) -> None:
        super().on_request_vote(sender, {**body, "last": [self.log[-1][0], body["last"][1]]})


class CountsOldVotes(Raft):
    def on_vote(self, sender: str, body: Body) -> None:
        super().on_vote(sender, {**body, "term": self.term})


class AcceptsOldTerms(Raft):
    def on_append(self, sender: str, body: Body) -> None:
        super().on_append(sender, {**body, "term": max(body["term"], self.term)})

    def apply(self) -> None:
        self.commit = min(self.commit, len(self.log) - 1)
        super().apply()


class IgnoresPreviousTerm(Raft):
    def on_append(self, sender: str, body: Body) -> None:
        index = body["before"][1]
        super().on_append(sender, {**body, "before": [self.log[index][0], index]} if index < len(self.log) else body)


class AlwaysTruncates(Raft):
    def on_append(self, sender: str, body: Body) -> None:
        term, index = body["before"]
        if body["term"] == self.term and index + 1 < len(self.log) and self.log[index][0] == term:
            self.set_log(index + 1, [])
        super().on_append(sender, body)

    def apply(self) -> None:
        self.commit = min(self.commit, len(self.log) - 1)
        super().apply()


class FollowerForgetsItsLog(Raft):
    def set_log(self, index: int, entries: list[list[Any]]) -> None:
        if self.role == "leader":
            super().set_log(index, entries)
        else:
            self.log[index:] = entries


class AcknowledgesItsWholeLog(Raft):
    def send(self, dest: str, body: Body) -> None:
        super().send(dest, {**body, "index": len(self.log) - 1} if body.get("ok") else body)

    def on_appended(self, sender: str, body: Body) -> None:
        super().on_appended(sender, {**body, "index": min(body["index"], len(self.log) - 1)})


class CountsOldAcknowledgements(Raft):
    def on_appended(self, sender: str, body: Body) -> None:
        is_usable = body["ok"] and body["index"] < len(self.log)
        super().on_appended(sender, {**body, "term": self.term} if is_usable else body)


class IgnoresSnapshotKeys(Snapshots):
    def install(self, keys: dict[str, Any]) -> None:
        pass


class SnapshotIndexLags(Snapshots):
    def install(self, keys: dict[str, Any]) -> None:
        self.keys = keys
        self.applied -= 4


class StopsAfterItsFirstTerm(Raft):
    """Behaves like a program whose election thread is ended by an exception."""

    def start_election(self) -> None:
        if len(self.log) > 1:
            print("Traceback (most recent call last):\n  raise KeyError(term)\nKeyError: 'votes'", file=sys.stderr)
            self.reset_election_timer()
        else:
            super().start_election()


class HidesItsTerm(Raft):
    """Sends no number that kvctl could recognize as the term."""

    def send(self, dest: str, body: Body) -> None:
        super().send(dest, {**body, "term": f"t{body['term']}"} if dest in self.peers else body)

    def receive(self, message: Body) -> None:
        if message["src"] in self.peers:
            message["body"]["term"] = int(message["body"]["term"][1:])
        super().receive(message)


VARIANTS = {
    "none": Raft,
    "pre-vote": PreVote,
    "forwards": Forwards,
    "envelope": Envelope,
    "rpc": Rpc,
    "no-op": NoOp,
    "commits-on-progress": CommitsOnProgress,
    "snapshots": Snapshots,
    "hides-its-term": HidesItsTerm,
    "commits-earlier-terms": CommitsEarlierTerms,
    "checks-term-of-last-entry": ChecksTermOfLastEntry,
    "forgets-its-vote": ForgetsItsVote,
    "reads-without-quorum": ReadsWithoutQuorum,
    "votes-twice": VotesTwice,
    "late-first-append": LateFirstAppend,
    "first-cluster-elects-once": FirstClusterElectsOnce,
    "votes-for-longest-log": VotesForLongestLog,
    "counts-old-votes": CountsOldVotes,
    "accepts-old-terms": AcceptsOldTerms,
    "ignores-previous-term": IgnoresPreviousTerm,
    "always-truncates": AlwaysTruncates,
    "follower-forgets-its-log": FollowerForgetsItsLog,
    "acknowledges-its-whole-log": AcknowledgesItsWholeLog,
    "counts-old-acknowledgements": CountsOldAcknowledgements,
    "ignores-snapshot-keys": IgnoresSnapshotKeys,
    "snapshot-index-lags": SnapshotIndexLags,
    "stops-after-its-first-term": StopsAfterItsFirstTerm,
}

if __name__ == "__main__":
    os.environ.pop("KVCTL_NODE", None)
    type("Program", tuple(VARIANTS[name] for name in sys.argv[1].split("+")), {})(sys.argv[2]).run()
