#!/usr/bin/env python3
"""The store from raft.py with one of three common Raft bugs. Each variant works until a fault occurs.

    kvctl cluster up --program './mistakes.py 1 {data}' --nodes 5
    kvctl check run --for 50s --nemesis kill,isolate
"""

from __future__ import annotations

import sys

sys.dont_write_bytecode = True
from raft import Body, Raft  # noqa: E402


class CommitsEarlierTerms(Raft):
    """Bug 1: commits any entry that is stored on a majority, even if it is from an earlier term."""

    def may_commit(self, index: int) -> bool:
        return True


class ForgetsItsVote(Raft):
    """Bug 2: persists the current term but not the vote, so a restarted node can vote twice in one term."""

    def set_term(self, term: int, vote: str | None) -> None:
        self.term, self.vote = term, vote
        self.unsaved.append({"term": term, "vote": None})


class ReadsWithoutQuorum(Raft):
    """Bug 3: the leader serves reads from its local state without confirming that it is still the leader."""

    def on_request(self, request: Body) -> None:
        if self.role == "leader" and request["body"]["type"] == "read":
            self.reply(request, self.execute(["read", request["body"]["key"]]))
        else:
            super().on_request(request)


MISTAKES = {"1": CommitsEarlierTerms, "2": ForgetsItsVote, "3": ReadsWithoutQuorum}

if __name__ == "__main__":
    if len(sys.argv) != 3 or sys.argv[1] not in MISTAKES:
        sys.exit("usage: mistakes.py 1|2|3 DATA_DIRECTORY")
    MISTAKES[sys.argv[1]](sys.argv[2]).run()
