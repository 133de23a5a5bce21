"""The grid of a parameter sweep in the HTML report."""

from __future__ import annotations

from modelcheck.report.html.grids import sweep_grids
from modelcheck.results.sweep import Axis, CellVerdict, Sweep, SweepCell


def test_a_grid_has_the_first_parameter_across_and_the_second_down() -> None:
    cells = tuple(
        SweepCell(
            (("N", n), ("F", f)),
            CellVerdict.VIOLATED if n <= 3 * f else CellVerdict.HOLDS,
            0,
            violated=(("agreement", 2), ("totality", None)) if n <= 3 * f else (),
            outside=("enough",) if n <= 3 * f else (),
        )
        for n in (3, 4)
        for f in (0, 1)
    )
    axes = (Axis("N", range(3, 5)), Axis("F", range(2)))
    (grid,) = sweep_grids(Sweep("spec.py", axes, (), cells, 0.0, 0))
    assert (grid.across, grid.columns, grid.down) == ("N", (3, 4), "F")
    (none, above), (one, below) = grid.rows
    assert (none, one) == ("F=0", "F=1")
    assert [each.kind for each in above] == ["holds", "holds"]
    assert [(each.kind, each.is_outside) for each in below] == [
        ("violated", True),
        ("holds", False),
    ]
    assert below[0].lines == ("agreement, 2 steps", "totality, forever")
