"""The view change of Viewstamped Replication, over `PerfectLinks` and without logs.

Source: B. Liskov and J. Cowling, "Viewstamped Replication Revisited", 2012, section 4.2.

Assumptions: links are perfect and may reorder; nobody crashes; there are `VIEWS` view changes.
"""

from enum import Enum
from typing import NamedTuple

from modelcheck import Spec, action, cover, final, init, invariant, require
from modelcheck.components import PerfectLinks

REPLICAS = 3
VIEWS = 2


class Kind(Enum):
    START_VIEW_CHANGE = 1
    DO_VIEW_CHANGE = 2
    START_VIEW = 3


class Message(NamedTuple):
    kind: Kind
    view: int


class ViewChange(Spec):
    view: dict[int, int] = {r: 0 for r in range(REPLICAS)}
    is_normal: dict[int, bool] = {r: True for r in range(REPLICAS)}
    starters: dict[int, set[int]] = {r: set() for r in range(REPLICAS)}
    voters: dict[int, set[int]] = {r: set() for r in range(REPLICAS)}
    links: PerfectLinks[int, Message]

    @init
    def connect(self) -> None:
        self.links = PerfectLinks(range(REPLICAS), deliver=self.receive)

    def send_to_others(self, r: int, kind: Kind) -> None:
        for other in range(REPLICAS):
            if other != r:
                self.links.send(r, other, Message(kind, self.view[r]))

    def begin_change(self, r: int, view: int) -> None:
        self.view[r] = view
        self.is_normal[r] = False
        self.starters[r] = set()
        self.voters[r] = set()
        self.links.send_to_all(r, Message(Kind.START_VIEW_CHANGE, view))

    def enter_view(self, r: int, view: int) -> None:
        self.view[r] = view
        self.is_normal[r] = True
        self.starters[r] = set()
        self.voters[r] = set()

    @action
    def time_out(self, r: int) -> None:
        require(r in range(REPLICAS) and self.view[r] < VIEWS)
        self.begin_change(r, self.view[r] + 1)

    def receive(self, r: int, source: int, m: Message) -> None:
        if m.view < self.view[r] or (m.view == self.view[r] and self.is_normal[r]):
            return
        if m.kind == Kind.START_VIEW:
            self.enter_view(r, m.view)
            return
        if m.view > self.view[r]:
            self.begin_change(r, m.view)
        if m.kind == Kind.DO_VIEW_CHANGE:
            self.voters[r].add(source)
            if self.is_quorum(self.voters[r]):
                self.enter_view(r, m.view)
                self.send_to_others(r, Kind.START_VIEW)
        elif not self.is_quorum(self.starters[r]):
            self.starters[r].add(source)
            if self.is_quorum(self.starters[r]):
                self.links.send(r, m.view % REPLICAS, Message(Kind.DO_VIEW_CHANGE, m.view))

    def is_quorum(self, replicas: set[int]) -> bool:
        return 2 * len(replicas) > REPLICAS

    @final
    def is_quiet(self) -> bool:
        return not self.links.pending()

    @invariant
    def quorum_has_left_older_views(self) -> bool:
        latest = max(self.view[r] if self.is_normal[r] else 0 for r in range(REPLICAS))
        return self.is_quorum({r for r in range(REPLICAS) if self.view[r] >= latest})

    @cover
    def all_in_last_view(self) -> bool:
        return all(self.is_normal[r] and self.view[r] == VIEWS for r in range(REPLICAS))
