"""The example Raft store with one classic bug and without state messages: planted_bugs.py BUG DATA_DIRECTORY.

The directory of raft.py must be in PYTHONPATH. The bug "none" leaves the store correct.
"""

from __future__ import annotations

import os
import sys
from typing import Any

sys.dont_write_bytecode = True
from mistakes import CommitsEarlierTerms, ForgetsItsVote, ReadsWithoutQuorum  # noqa: E402
from raft import Body, Raft  # noqa: E402


class VotesTwice(Raft):
    def on_request_vote(self, sender: str, body: Body) -> None:
        if self.role == "follower":
            self.vote = None
        super().on_request_vote(sender, body)


class VotesForLongestLog(Raft):
    def on_request_vote(self, sender: str, body: Body) -> None:
        super().on_request_vote(sender, {**body, "last": [self.log[-1][0], body["last"][1]]})


class CountsOldVotes(Raft):
    def on_vote(self, sender: str, body: Body) -> None:
        super().on_vote(sender, {**body, "term": self.term})


class AcceptsOldTerms(Raft):
    def on_append(self, sender: str, body: Body) -> None:
        super().on_append(sender, {**body, "term": max(body["term"], self.term)})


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


BUGS = {
    "none": Raft,
    "commits-earlier-terms": CommitsEarlierTerms,
    "forgets-its-vote": ForgetsItsVote,
    "reads-without-quorum": ReadsWithoutQuorum,
    "votes-twice": VotesTwice,
    "votes-for-longest-log": VotesForLongestLog,
    "counts-old-votes": CountsOldVotes,
    "accepts-old-terms": AcceptsOldTerms,
    "ignores-previous-term": IgnoresPreviousTerm,
    "always-truncates": AlwaysTruncates,
    "follower-forgets-its-log": FollowerForgetsItsLog,
}

if __name__ == "__main__":
    os.environ.pop("KVCTL_NODE", None)
    BUGS[sys.argv[1]](sys.argv[2]).run()
