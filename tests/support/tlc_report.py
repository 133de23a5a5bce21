"""Render and incrementally update `reports/tlc.md`, one row per spec or variant."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from support.oracles.tlc_comparison import Row

_HEAD: Final = """\
# What TLC says of each spec

Each spec and each broken twin is exported as a TLA+ module, and checked by TLC, without symmetry:

```console
$ python tests/compare_with_tlc.py
```

{total}

| spec | parameters | states | steps | depth | claims | violated | `mc` | TLC |
|---|---|--:|--:|--:|--:|---|--:|--:|
"""

_FOOT: Final = """
Of every row, both have the same distinct states and the same depth, and judge every claim alike,
those about whole runs included.  The shortest run that breaks a claim about states or steps has the
same length in both.  The last two columns are seconds of the processor: of `mc`, to compile the
spec and visit every state; of TLC, all of its runs for the row.

Of `causal_broadcast::DependingOnOwnDeliveries` and `virtual_synchrony::SkipCrashed`, which set
larger parameters themselves, the claims about whole runs are left out.

A step is counted once for each action, its arguments and its choices.  TLC counts otherwise, and
finds the same states, where there is a mark:

- ¹ more: a guard with `\\/` or `\\E` is a step for each way in which it is true.
- ² fewer: choices that come to the same value are one.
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
    all_ = f"{len(rows)} specs and twins with {states:,} states and {claims:,} claims"
    total = f"**{all_}: TLC says the same.**"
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
