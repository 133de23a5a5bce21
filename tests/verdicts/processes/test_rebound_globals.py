"""A process sees the value that a global has once its module has run, or is rejected."""

from __future__ import annotations

import pytest
from support.process_forms import outcome

from modelcheck.compiler.tiers import select_tier
from modelcheck.loader.spec_file import load_spec_file

pytestmark = pytest.mark.thorough_except("E = (OSError,);E += (ValueError,);E = E + (KeyError,)")

CATCHES = "try:; yield 'a'; raise KeyError;except E:; self.n = 1;except KeyError:; pass"


@pytest.mark.parametrize(
    "binding",
    [
        "E = (OSError,);E += (KeyError,)",
        "E = (OSError,);if E:; E += (KeyError,)",
        "E = (OSError,);E += (ValueError,);E = E + (KeyError,)",
        "E = OSError;for E in [KeyError]: pass",
        "E = OSError;from contextlib import nullcontext;with nullcontext(KeyError) as E: pass",
        "E = OSError;[E := x for x in [KeyError]]",
        "E = OSError;match KeyError:; case E: pass",
        "E = OSError;def configure():; global E; E = KeyError;configure()",
        "try: from nowhere import E;except ImportError: E = KeyError",
    ],
)
def test_a_handler_has_the_last_value_of_a_global(tmp_path, binding):
    assert outcome(tmp_path, CATCHES, before=binding) == "ok"


def test_unpacking_gives_each_name_its_own_class(tmp_path):
    assert outcome(tmp_path, CATCHES, before="E, F = OSError, KeyError") == ""


@pytest.mark.parametrize(
    ("binding", "answer"),
    [
        ("E = OSError;globals()['E'] = KeyError", "MC380"),
        ("E = OSError;from errors import *", "MC380"),
        ("from errors import E", "MC380"),
        ("E = KeyError", "ok"),
    ],
)
def test_an_exception_that_is_replaced_out_of_sight_is_rejected(tmp_path, binding, answer):
    (tmp_path / "errors.py").write_text("E = (OSError,)\nglobals().update(E=(KeyError,))\n")
    assert outcome(tmp_path, CATCHES, before=binding) == answer


def test_a_default_keeps_the_value_that_it_had_at_the_definition(tmp_path):
    parts = "yield from self.put()", "def put(self, n=N):; yield 'a'; self.n = n"
    assert outcome(tmp_path, *parts, before="N = 1", after="N += 1") == "MC380"
    assert outcome(tmp_path, *parts, before="N = 0;N += 1") == "ok"


def test_a_tuple_that_is_always_extended_is_compiled(tmp_path):
    assert outcome(tmp_path, CATCHES, before="E = (OSError,);E += (KeyError,)") == "ok"
    assert not select_tier(load_spec_file(tmp_path / "spec.py", {}), "S").reasons
