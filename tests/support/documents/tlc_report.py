"""Render and incrementally update `reports/tlc.md`, one row per spec or variant."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from support.oracles.tlc_comparison import ComparisonRow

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


def format_row(row: ComparisonRow) -> str:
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


def render_tlc_page(lines: Iterable[str]) -> str:
    rows = sorted(set(lines), key=_row_sort_key)
    states = sum(int(_split_cells(each)[2].replace(",", "")) for each in rows)
    claims = sum(int(_split_cells(each)[5]) for each in rows)
    all_ = f"{len(rows)} specs and variants with {states:,} states and {claims:,} claims"
    total = f"**{all_}: TLC agrees.**"
    return _HEAD.format(total=total) + "\n".join(rows) + "\n" + _FOOT


def extract_rows(text: str) -> list[str]:
    return [each for each in text.splitlines() if each.startswith("| `") and "::" in each]


def row_spec_name(line: str) -> str:
    return _split_cells(line)[0].strip("`")


def _split_cells(line: str) -> list[str]:
    return [each.strip() for each in line.strip("|").split(" | ")]


def _row_sort_key(line: str) -> tuple[str, bool, str]:
    """Sort key that puts each spec before its variants."""
    path, _, name = row_spec_name(line).partition("::")
    return path, name.lower() != path.replace("_", ""), name
