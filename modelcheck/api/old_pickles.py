"""Open the results that an earlier release has pickled, although their modules have moved since.

A `CheckResult` keeps its outcome as bytes, which `load_outcome` reads.  The results of `conform`
and `classify` are read by the user's own `pickle.load`, which imports their public class first.
That import calls `register_old_names`.
"""

from __future__ import annotations

import io
import pickle
import sys
from dataclasses import MISSING, fields, is_dataclass
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from modelcheck.results.outcome import Outcome

_MOVED_PACKAGES: Final = {
    "modelcheck.report.results": "modelcheck.results",
    "modelcheck.semantics.results": "modelcheck.results",
    "modelcheck.conformance.guarantees": "modelcheck.conformance.classify",
}
"""The new name of each package that had a class of a result in 0.6.0 or later."""


def register_old_names() -> None:
    """Enter the loaded modules of the moved packages in `sys.modules` under their old names too."""
    for old, new in _MOVED_PACKAGES.items():
        for name, module in list(sys.modules.items()):
            if name.startswith(f"{new}."):
                old_name = old + name.removeprefix(new)
                sys.modules[old_name.replace("guarantees.result", "guarantees.command")] = module


class _OutcomeUnpickler(pickle.Unpickler):
    def find_class(self, module: str, name: str, /) -> Any:  # noqa: ANN401  # as in the base class
        package, dot, last = module.rpartition(".")
        return super().find_class(_MOVED_PACKAGES.get(package, package) + dot + last, name)


def load_outcome(pickled: bytes) -> Outcome:
    """Unpickle an outcome, and give their `default` to the fields that its classes have gained.

    Requires: a new field has a plain default, and no set or key in the outcome hashes it.
    """
    unpickler = _OutcomeUnpickler(io.BytesIO(pickled))
    outcome: Outcome = unpickler.load()
    for obj in filter(is_dataclass, unpickler.memo.copy().values()):  # It has every instance.
        for member in fields(obj):
            if member.default is not MISSING and not hasattr(obj, member.name):
                object.__setattr__(obj, member.name, member.default)
    return outcome
