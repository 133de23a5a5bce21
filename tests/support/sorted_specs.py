"""Small specs over a sort `P`, for tests of what `--for-all` accepts and refuses."""

from __future__ import annotations

from pathlib import Path
from textwrap import dedent, indent
from typing import Final

from modelcheck.limits import Deadline
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.runner.spec_loading import prepare_single_spec

_SPEC: Final = """\
from typing import Annotated, Final, Literal, NamedTuple
from annotated_types import Interval
from modelcheck.components import *
from modelcheck.lang import *
N: Final[int] = 3
class P(Ordered, size=2): ...
class Pair(NamedTuple):
    flag: bool
    who: P
{top}
class S(Spec):
    seen: set[P] = set()
{members}
    @action
    def see(self, p: P{parameters}) -> None:
{body}
        self.seen.add(p)
    @invariant
    def claim(self{variables}) -> bool:
        return {claim}
"""


def write_spec(folder: Path, parts: dict[str, str]) -> Path:
    """Write the spec with these parts in place of the defaults."""
    parts = {"top": "", "parameters": "", "variables": "", "claim": "True"} | parts
    for name, depth in (("members", 4), ("body", 8)):
        parts[name] = indent(dedent(parts.get(name, "")), " " * depth)
    path = folder / "example.py"
    path.write_text(_SPEC.format_map(parts), encoding="utf-8")
    return path


def proved_for_all(path: Path, names: tuple[str, ...] = ("P",)) -> frozenset[str]:
    """Return the claims that are proved for all values of the parameters `names`."""
    spec = prepare_single_spec(str(path), ())
    return ParameterizedProver(spec, names, Deadline(None)).proved_names()
