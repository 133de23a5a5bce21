"""The arguments of `mc prove`, as a frozen request."""

from __future__ import annotations

from modelcheck.results.verdict import NO_LIMITS, Limits, Method
from modelcheck.runner.request import SpecRequest
from modelcheck.source.frozen import frozen


@frozen(kw_only=True)
class ProveRequest(SpecRequest):
    """The options of `mc prove`; `for_all` names the symbolic constants and sorts.

    If `properties` is empty, all claims are proved, by induction over up to `k` steps.  With
    `find`, invariants and lemmas are inferred.
    """

    k: int = 3
    for_all: tuple[str, ...] = ()
    wants_certificate: bool = False
    """Whether to build certificates."""
    find: bool = False
    seed: int = 0
    """The seed of the search for lemmas."""
    liveness: bool = False
    """Whether to prove the temporal claims too."""
    cross_check: int | None = None
    """The number of steps to compare with a live instance; `None` is the default, and 0 is off."""

    @property
    def runner_limits(self) -> Limits:
        """None: the limits start with the proof, after the spec has been loaded."""
        return NO_LIMITS

    @property
    def method(self) -> Method:
        """The proof method to report."""
        return Method.FOR_ALL if self.for_all else Method.INDUCTION
