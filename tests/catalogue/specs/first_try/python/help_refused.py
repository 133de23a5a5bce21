"""The maximum of a set by a key, with elements that have no order."""
from typing import Annotated, NamedTuple

from annotated_types import Interval

from modelcheck.lang import Spec, Symmetric, action, init, require

View = Annotated[int, Interval(ge=0, le=2)]


class Value(Symmetric, size=2): ...


class Cert(NamedTuple):
    view: View
    value: Value


class Highest(Spec):
    certs: set[Cert]
    safe: Value | None

    @init
    def start(self) -> None:
        self.certs = set()
        self.safe = None

    @action
    def certify(self, view: View, value: Value) -> None:
        require(all(c.view != view for c in self.certs))
        self.certs.add(Cert(view, value))

    @action
    def new_view(self) -> None:
        require(len(self.certs) > 0)
        self.safe = max(self.certs, key=lambda c: c.view).value
