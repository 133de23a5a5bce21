"""The claims digest changes with what a spec claims, and not with its layout or actions."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.sample_specs import SPEC, changed

from modelcheck.frontend.claim_digest import claim_digest
from modelcheck.frontend.loader.loader import load_spec_file

CLAIM = "return len(self.on) <= 1"
SHARED = changed(SPEC, "\n\nclass Lamp", "from shared import MOST, few\n\n\nclass Lamp")
USING = changed(SHARED, CLAIM, "return few(len(self.on))")
BESIDE = """
from typing import Final

MOST: Final = 1
OTHER: Final = 1

def few(n: int) -> bool:
    return n <= MOST
"""


def asked(folder: Path, text: str, beside: str = BESIDE) -> str:
    (folder / "shared.py").write_text(beside, encoding="utf-8")
    (folder / "room.py").write_text(text, encoding="utf-8")
    file = load_spec_file(folder / "room.py", {})
    return claim_digest(file, file.main().cls)


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (CLAIM, f"{CLAIM} or True"),
        ("<= 1", "<= 2"),
        ("    @cover\n    def light", "    @final\n    def light"),
        ("return len(self.on) == 1", "return len(self.on) >= 1"),
        ("    on: set[Lamp]", "    on: set[Lamp]\n    off: bool"),
        ("(Symmetric, size=2)", "(Symmetric, size=3)"),
    ],
)
def test_a_changed_claim_field_or_sort_changes_the_digest(
    before: str, after: str, tmp_path: Path
) -> None:
    text = changed(SPEC, "cover, init", "cover, final, init")
    assert asked(tmp_path, text) != asked(tmp_path, changed(text, before, after))


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (CLAIM, "return (\n            len(self.on) <= 1  # or none\n        )"),
        ('"""At most one lamp burns."""', "'''Not two.'''"),
        ("require(len(self.on) == 0)", "require(not self.on)"),
        ('breaks="one_lamp"', 'breaks=("one_lamp",)'),
        ("@variant", "def unused() -> None: ...\n\n\n@variant"),
        ('    """Lamps."""', "    pass"),
    ],
)
def test_actions_variants_and_layout_do_not_affect_the_digest(
    before: str, after: str, tmp_path: Path
) -> None:
    assert asked(tmp_path, SPEC) == asked(tmp_path, changed(SPEC, before, after))


def test_the_digest_covers_the_helpers_and_constants_that_a_claim_uses(tmp_path: Path) -> None:
    baseline = asked(tmp_path, USING)
    assert asked(tmp_path, USING, changed(BESIDE, "MOST: Final = 1", "MOST: Final = 9")) != baseline
    assert asked(tmp_path, USING, changed(BESIDE, "n <= MOST", "n <= MOST + 1")) != baseline
    assert (
        asked(tmp_path, USING, changed(BESIDE, "OTHER: Final = 1", "OTHER: Final = 9")) == baseline
    )


STRICT = "def few(n: int) -> bool:\n    return n <= 1\n\n\nSTRICT = 0\n"
LOOSE = "def few(n: int) -> bool:\n    return n <= 9\n\n\nLOOSE = 0\n"


def test_a_helper_of_the_same_name_from_another_module_changes_the_digest(tmp_path: Path) -> None:
    (tmp_path / "strict.py").write_text(STRICT, encoding="utf-8")
    (tmp_path / "loose.py").write_text(LOOSE, encoding="utf-8")
    both = "import loose, strict\nfrom strict import few"
    text = changed(USING, "from shared import MOST, few", both)
    other = changed(text, "from strict import few", "from loose import few")
    assert asked(tmp_path, text) != asked(tmp_path, other)


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("BRIGHT = False", "BRIGHT = True"),
        ("if BRIGHT:", "if not BRIGHT:"),
        ("    MOST = 9\nelse:\n    MOST = 1", "    MOST = 1\nelse:\n    MOST = 9"),
        ('LIMITS["most"] = 1', 'LIMITS["most"] = 9'),
        ("LOW, HIGH = 0, 1", "LOW, HIGH = 0, 9"),
        ("LATER.append(1)", "LATER.append(9)"),
    ],
)
def test_the_digest_covers_the_conditions_and_mutations_that_define_a_constant(
    before: str, after: str, tmp_path: Path
) -> None:
    constants = """from __future__ import annotations

BRIGHT = False
if BRIGHT:
    MOST = 9
else:
    MOST = 1
LIMITS = {}
LIMITS["most"] = 1
LOW, HIGH = 0, 1
LATER = []
LATER.append(1)
"""
    text = changed(SPEC, "from __future__ import annotations\n", constants)
    text = changed(text, CLAIM, f'{CLAIM} + MOST + LIMITS["most"] + HIGH + LATER[0]')
    assert asked(tmp_path, text) != asked(tmp_path, changed(text, before, after))


def test_moving_an_import_under_type_checking_does_not_affect_the_digest(tmp_path: Path) -> None:
    text = changed(SHARED, "MOST, few", "MOST")
    moved = changed(
        text, "from shared", "from typing import TYPE_CHECKING\nif TYPE_CHECKING:\n    from shared"
    )
    assert asked(tmp_path, moved) == asked(tmp_path, text)


def test_the_digest_covers_a_claim_defined_under_an_if(tmp_path: Path) -> None:
    claim = """    if True:

        @invariant
        def dark(self) -> bool:
            return not self.on

"""
    text = changed(SPEC, "    @cover\n", f"{claim}    @cover\n")
    assert asked(tmp_path, text) != asked(
        tmp_path, changed(text, "return not self.on", "return True")
    )


REFINING = """from __future__ import annotations

from modelcheck.lang import Spec, action, init, refines
from room import Lamp, Room


class House(Spec):
    lit: set[Lamp]

    @init
    def start(self) -> None:
        self.lit = set()

    @action
    def switch_off(self, lamp: Lamp) -> None:
        self.lit.discard(lamp)

    @refines(Room)
    def room(self) -> Room:
        return Room(on=self.lit)
"""


def test_the_digest_covers_the_actions_of_the_abstract_spec(tmp_path: Path) -> None:
    def digest(text: str) -> str:
        (tmp_path / "room.py").write_text(text, encoding="utf-8")
        (tmp_path / "house.py").write_text(REFINING, encoding="utf-8")
        file = load_spec_file(tmp_path / "house.py", {})
        return claim_digest(file, file.main().cls)

    loose = changed(SPEC, "        require(len(self.on) == 0)\n", "")
    assert digest(SPEC) != digest(loose)


def test_the_digest_covers_modules_outside_the_folder(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.syspath_prepend(str(tmp_path / "library"))
    (tmp_path / "library").mkdir()
    (tmp_path / "specs").mkdir()
    limits = tmp_path / "library" / "limits_of_lamps.py"
    text = changed(SHARED, "from shared import MOST, few", "from limits_of_lamps import MOST")
    text = changed(text, "<= 1", "<= MOST")
    limits.write_text("MOST = 1\n", encoding="utf-8")
    before = asked(tmp_path / "specs", text)
    limits.write_text("MOST = 19\n", encoding="utf-8")
    assert asked(tmp_path / "specs", text) != before


def test_the_digest_is_stable_across_releases(tmp_path: Path) -> None:
    # Users' manifests store it, so neither a release nor a Python version may change it.
    assert asked(tmp_path, SPEC) == "369aef44"
