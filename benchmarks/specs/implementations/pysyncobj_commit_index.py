"""Raft election and replication in PySyncObj, over FIFO connections (bakwc/PySyncObj#166).

A follower copies the leader's commit index from every append_entries message. A new leader may
not know the latest commit index, so a follower's index can fall below what it has applied.

The fix accepts the leader's commit index only if it is higher than the local one.
"""

from collections import deque, namedtuple
from itertools import permutations

from modelcheck import Spec, action, final, invariant, require

ADDRESSES = ["a", "b", "c"]
# The node whose election timer fires in each term.
TIMEOUTS = {0: "a", 1: "b"}

FOLLOWER, CANDIDATE, LEADER = range(3)

LogEntry = namedtuple("LogEntry", "command idx term")


class SyncObj:
    def __init__(self, address):
        self.address = address
        self.others = [other for other in ADDRESSES if other != address]
        self.state = FOLLOWER
        self.term = 0
        self.voted_for = None
        self.votes = 0
        self.log = [LogEntry("noop", 1, 0)]
        self.commit_index = 1
        self.last_applied = 1
        self.match_index = {}

    def start_election(self):
        self.state = CANDIDATE
        self.term += 1
        self.voted_for = self.address
        self.votes = 1
        last = self.log[-1]
        return [
            (other, self._message("request_vote", last_idx=last.idx, last_term=last.term))
            for other in self.others
        ]

    def on_message(self, sender, message):
        """Return the (destination, message) pairs to send in response."""
        if message["term"] < self.term:
            return []
        if message["term"] > self.term:
            self.term = message["term"]
            self.state = FOLLOWER
            self.voted_for = None
            self.match_index = {}
        handler = getattr(self, "_on_" + message["type"])
        replies = handler(sender, message) or []
        self.last_applied = max(self.last_applied, self.commit_index)
        return replies

    def _message(self, kind, **body):
        return {"type": kind, "term": self.term, **body}

    def _is_majority(self, count):
        return count > (len(self.others) + 1) / 2

    def _append_entries(self, next_idx):
        previous = self.log[next_idx - 2]
        return self._message(
            "append_entries",
            prev_idx=previous.idx,
            prev_term=previous.term,
            entries=self.log[next_idx - 1 :],
            commit_index=self.commit_index,
        )

    def _on_request_vote(self, sender, message):
        last = self.log[-1]
        if self.voted_for is not None:
            return None
        if (message["last_term"], message["last_idx"]) < (last.term, last.idx):
            return None
        self.voted_for = sender
        return [(sender, self._message("response_vote"))]

    def _on_response_vote(self, sender, message):
        if self.state != CANDIDATE:
            return None
        self.votes += 1
        if not self._is_majority(self.votes):
            return None
        self.state = LEADER
        self.match_index = dict.fromkeys(self.others, 0)
        self.log.append(LogEntry("noop", len(self.log) + 1, self.term))
        return [(other, self._append_entries(len(self.log))) for other in self.others]

    def _on_append_entries(self, sender, message):
        self.state = FOLLOWER
        prev_idx = message["prev_idx"]
        if prev_idx > len(self.log) or self.log[prev_idx - 1].term != message["prev_term"]:
            retry_idx = min(prev_idx, len(self.log) + 1)
            return [(sender, self._message("next_node_idx", idx=retry_idx, success=False))]
        del self.log[prev_idx:]
        self.log.extend(message["entries"])
        self._follow_commit(message["commit_index"])
        return [(sender, self._message("next_node_idx", idx=len(self.log) + 1, success=True))]

    def _follow_commit(self, leader_commit):
        self.commit_index = min(leader_commit, len(self.log))

    def _on_next_node_idx(self, sender, message):
        if self.state != LEADER:
            return None
        if not message["success"]:
            return [(sender, self._append_entries(message["idx"]))]
        self.match_index[sender] = message["idx"] - 1
        for entry in self.log[self.commit_index :]:
            copies = 1 + sum(idx >= entry.idx for idx in self.match_index.values())
            if not self._is_majority(copies):
                break
            if entry.term == self.term:
                self.commit_index = entry.idx
        return None


class MonotonicSyncObj(SyncObj):
    def _follow_commit(self, leader_commit):
        if leader_commit > self.commit_index:
            super()._follow_commit(leader_commit)


class CommitIndex(Spec):
    node_class = SyncObj

    def __init__(self):
        self.nodes = {address: self.node_class(address) for address in ADDRESSES}
        self.connections = {pair: deque() for pair in permutations(ADDRESSES, 2)}

    def _transmit(self, sender, outgoing):
        for destination, message in outgoing:
            self.connections[sender, destination].append(message)

    @action
    def timeout(self, address):
        require(address in ADDRESSES)
        node = self.nodes[address]
        require(TIMEOUTS.get(node.term) == address)
        self._transmit(address, node.start_election())

    @action
    def receive(self, sender, receiver):
        require((sender, receiver) in self.connections)
        connection = self.connections[sender, receiver]
        require(connection)
        self._transmit(receiver, self.nodes[receiver].on_message(sender, connection.popleft()))

    @invariant
    def applied_entries_are_committed(self):
        return all(node.last_applied <= node.commit_index for node in self.nodes.values())

    @invariant
    def one_leader_per_term(self):
        terms = [node.term for node in self.nodes.values() if node.state == LEADER]
        return len(terms) == len(set(terms))

    @final
    def drained(self):
        return not any(self.connections.values())


class CommitIndexFixed(CommitIndex):
    node_class = MonotonicSyncObj
