"""Render and incrementally update `reports/tlc.md`, one row per spec or variant."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from support.oracles.tlc_comparison import Row

_HEAD: Final = """\
# Comparison with TLC

Each spec and variant below is exported as a TLA+ module and checked by TLC, without symmetry:

```console
$ python tests/compare_with_tlc.py
```

{total}

| spec | parameters | states | steps | depth | claims | violated | `mc` | TLC |
|---|---|--:|--:|--:|--:|---|--:|--:|
"""

_FOOT: Final = """
In every row, both checkers report the same number of distinct states, the same depth, and the same
verdict on every claim, including the temporal ones. Shortest counterexamples to invariants and step
invariants have the same length. The last two columns are CPU seconds: for `mc`, compilation and an
exhaustive search; for TLC, all of its runs for the row.

Temporal claims are skipped for `causal_broadcast::DependingOnOwnDeliveries` and
`virtual_synchrony::SkipCrashed`, which set larger parameters of their own.

`mc` counts one step per action, arguments and choices. In the marked rows, TLC finds the same
states but counts steps differently:

- ¹ more: a guard with `\\/` or `\\E` counts once per true disjunct or witness.
- ² fewer: choices with the same value count once.
"""

_MARKS: Final = {"": "", "more": " ¹", "fewer": " ²"}


def line_of(row: Row) -> str:
    own = ", ".join(f"`{each}`" for each in row.violated)
    cells = [
        f"`{row.spec}`",
        row.parameters,
        f"{row.distinct:,}",
        f"{row.generated:,}{_MARKS[row.counted]}",
        str(row.depth),
        str(row.claims),
        own,
        f"{row.ours:.1f}",
        f"{row.theirs:.1f}",
    ]
    return f"| {' | '.join(cells)} |"


def page(lines: Iterable[str]) -> str:
    rows = sorted(set(lines), key=_order)
    states = sum(int(_cells(each)[2].replace(",", "")) for each in rows)
    claims = sum(int(_cells(each)[5]) for each in rows)
    all_ = f"{len(rows)} specs and variants with {states:,} states and {claims:,} claims"
    total = f"**{all_}: TLC agrees.**"
    return _HEAD.format(total=total) + "\n".join(rows) + "\n" + _FOOT


def lines_in(text: str) -> list[str]:
    return [each for each in text.splitlines() if each.startswith("| `") and "::" in each]


def spec_in(line: str) -> str:
    return _cells(line)[0].strip("`")


def _cells(line: str) -> list[str]:
    return [each.strip() for each in line.strip("|").split(" | ")]


def _order(line: str) -> tuple[str, bool, str]:
    """Sort key that puts each spec before its variants."""
    path, _, name = spec_in(line).partition("::")
    return path, name.lower() != path.replace("_", ""), name
