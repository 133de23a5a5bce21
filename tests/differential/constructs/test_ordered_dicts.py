"""An `OrderedDict` field keeps CPython's order in every engine."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from textwrap import indent
from typing import Final

import pytest
from support.engines import explore_native
from support.nearby_states import LazyStateSpace
from support.oracles.semantics_comparison import SemanticsComparison

from modelcheck.compiler.pipeline import LoadedSpec, lower
from modelcheck.engines.options import OptLevel
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import SpecError

pytestmark = pytest.mark.thorough_except(
    "copies",
    "self.n = int((self.d | {}) == self.e)",
    "self.n = int(self.d.items() == self.e.items())",
)

HEADER: Final = """\
from collections import OrderedDict

from modelcheck import Spec, action, final, init, oneof, require

class Forms(Spec):
    d: OrderedDict[int, int] = OrderedDict({2: 0, 0: 1, 1: 2})
    e: OrderedDict[int, int] = OrderedDict([(0, 1), (1, 5), (2, 0), (1, 2)])
    rows: OrderedDict[str, list[int]] = OrderedDict({k: [0] for k in ["b", "a"]})
    xs: list[int] = []
    n: int = 0
    done: bool = False

    @init
    def start(self):
        self.n = oneof([0, 2, 3])

    @final
    def stopped(self):
        return True
"""

FORMS: Final = {
    "copies": [
        "saved = self.e.copy()\nself.n = int(saved == self.d)",
        "self.n = int([self.d] == [self.e])",
    ],
    "updates": [
        "self.d[self.n] = oneof([7, 8])",
        "self.d.move_to_end(self.n % 3)",
        "self.d.move_to_end(self.n % 3, last=False)",
        "k, v = self.d.popitem(last=False)\nself.xs = [k, v, self.d.popitem()[0]]",
        "self.n = self.d.pop(self.n, 9)",
        "del self.d[0]\nself.d.setdefault(self.n, 5)\nself.d[1] += 1",
        "self.d.update({5: 1, self.n: 4})\nself.e.clear()",
        "self.e = self.d.copy()",
        "self.rows['b'].append(self.n)\nself.rows['c'] = [1]",
        "for row in self.rows.values():\n    row.append(len(self.xs))\n    self.xs.append(0)",
    ],
    "reads": [
        "self.xs = list(self.d) + list(self.d.values())",
        "for k, v in self.d.items():\n    self.xs.append(k - v)",
        "self.n = next(iter(self.d)) + len(self.d) + self.d.get(self.n, 4)",
        "self.n = max(self.d, key=lambda k: k % 2)",
        "self.xs = [int(self.d == self.e), int(self.d == dict(self.e)), int(self.n in self.d)]",
        "self.n = oneof(self.d)",
        "self.n = int(set(self.d.items()) == set(self.e.items()))",
    ],
}


def lower_forms(forms: Sequence[str], folder: Path) -> LoadedSpec:
    methods = [
        f"@action\ndef form{number}(self):\n"
        + indent(f"require(not self.done)\n{form}\nself.done = True\n", "    ")
        for number, form in enumerate(forms)
    ]
    path = folder / "forms.py"
    path.write_text("\n".join([HEADER, *(indent(e, "    ") for e in methods)]), encoding="utf-8")
    return lower(load_spec_file(path, {}), "Forms")


@pytest.mark.parametrize("group", FORMS)
def test_a_form_has_the_same_steps_in_every_engine(group: str, tmp_path: Path) -> None:
    spec = lower_forms(FORMS[group], tmp_path)
    assert SemanticsComparison(LazyStateSpace(spec)).compare_states().errors == 0
    program, options = build_program(spec), Options(keep_going=True)
    assert explore_native(program, options, 1, [OptLevel.NONE]) == explore(program, options)


@pytest.mark.parametrize("form", ["self.d.move_to_end(self.n)", "self.d.clear()\nself.d.popitem()"])
def test_a_form_raises_where_cpython_does(form: str, tmp_path: Path) -> None:
    spec = lower_forms([form], tmp_path)
    assert SemanticsComparison(LazyStateSpace(spec)).compare_states().errors > 0


@pytest.mark.parametrize(
    "form",
    [
        "self.d = {}",
        "self.n = int((self.d | {}) == self.e)",
        "self.n = int((self.d if self.n else {}) == self.e)",
        "for k in {4, 5}:\n    self.d[k] = 0",
        "self.d = OrderedDict((k, 0) for k in {4, 5})",
        "for k in self.d:\n    self.d.move_to_end(k)",
        "self.d.update((k + 5, v) for k, v in self.d.items())",
        "self.n = int(self.e.keys() == range(3))",
        "self.n = int(self.d.items() == self.e.items())",
        "self.n = int(self.d.items() in [self.e.items()])",
        "self.n = int([self.d.keys()] == [self.e.keys()])",
        "self.n = int(dict(self.d).items() == dict(self.e).items())",
        "self.n = int(range(self.n) == range(2))",
        "for k, v in self.d.items():\n    self.d[1] = v + 1",
    ],
)
def test_a_form_without_one_compiled_meaning_is_not_compiled(form: str, tmp_path: Path) -> None:
    with pytest.raises(SpecError):
        lower_forms([form], tmp_path)
