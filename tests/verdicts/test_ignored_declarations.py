"""A claim or a spec that is not checked is named, in the same way on both tiers."""

from __future__ import annotations

import re
import sys
from pathlib import Path

import pytest

COUNTER = """
class Counter({bases}):
    LIMIT = 4
    n: int = 0
    # padding
    @action
    def step(self): self.n = (self.n + 1) % self.LIMIT
    @invariant
    def natural(self): return self.n >= 0
"""
PLAIN = COUNTER.format(bases="Spec")
SMALL = "    def small(self) -> bool: return self.n < 3\n"
MIXINS = f"""
class Goals:
    @cover
    def small(self): return self.n == 1
class Safety:
    @invariant
{SMALL}"""
STUB = f"""{PLAIN}
    @invariant
{SMALL}
    def _describe(self): raise NotImplementedError
class Short(Counter):
    LIMIT = 3
    def _describe(self): return "short"
"""
STUB_VARIANT = '@variant(breaks="natural")\nclass Long(Counter):\n    LIMIT = 5\n'


@pytest.fixture(params=["", "pad: float = 0.5"], ids=["compiled", "python_tier"])
def run_on_spec(request, tmp_path, monkeypatch, mc, write):
    monkeypatch.chdir(tmp_path)

    def call(text, command="check spec.py"):
        text = "from modelcheck import *\n" + text.replace("# padding", request.param)
        write("spec.py", text)
        done = mc(*command.split())
        return done.code, done.flat

    return call


def diagnostics(output):
    return re.findall(r"(?:error|warning)\[MC\d+\]", output)


def lookup(name):
    return f"    @cover\n    def found(self): return bool(getattr(self, {name}))\n"


def test_a_comment_does_not_hide_a_missing_decorator(run_on_spec, request):
    code, output = run_on_spec(f'{PLAIN}{SMALL}# The server uses getattr(config, "limit", 2).\n')
    expected = (
        (0, ["warning[MC280]"]) if "compiled" in request.node.name else (150, ["error[MC280]"])
    )
    assert (code, diagnostics(output)) == expected


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("name", ['"n"', '"N".lower()'])
def test_a_lookup_of_another_name_does_not_hide_a_missing_decorator(run_on_spec, name):
    code, output = run_on_spec(PLAIN + SMALL + lookup(name))
    assert (code, diagnostics(output)) == (0, ["warning[MC280]"])


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("name", ['"on_0"', 'f"on_{self.n * 0}"'])
def test_a_method_that_is_looked_up_by_name_is_used(run_on_spec, name):
    code, output = run_on_spec(PLAIN + SMALL.replace("small", "on_0") + lookup(name))
    assert (code, diagnostics(output)) == (0, [])


@pytest.mark.thorough
@pytest.mark.parametrize(
    "mixins",
    [
        MIXINS,
        MIXINS.replace("cover", "invariant").replace("== 1", "< 9"),
        MIXINS.replace(":\n", "(Spec):\n"),
    ],
    ids=["cover", "invariant", "specs"],
)
def test_a_claim_that_an_unrelated_base_hides_gets_a_warning(run_on_spec, mixins):
    code, output = run_on_spec(mixins + COUNTER.format(bases="Goals, Safety, Spec"))
    assert (code, diagnostics(output)) == (0, ["warning[MC178]"])
    assert "`Safety.small` is ignored: `Goals.small` hides it" in output


@pytest.mark.thorough
def test_a_hidden_claim_of_a_component_gets_a_warning(run_on_spec):
    part = "class Part(Goals, Safety, Component):\n    n: int\n    def __init__(self): self.n = 1\n"
    code, output = run_on_spec(f"{MIXINS}{part}{PLAIN}    part: Part = Part()\n")
    assert (code, diagnostics(output)) == (0, ["warning[MC178]"])


def test_an_override_in_the_subclass_hides_no_claim(run_on_spec):
    _, output = run_on_spec(
        MIXINS + COUNTER.format(bases="Goals, Safety, Spec") + f"    @invariant\n{SMALL}"
    )
    assert not diagnostics(output)
    assert "violated small" in output


@pytest.mark.thorough
def test_a_base_with_a_stub_is_skipped_with_a_note(run_on_spec):
    code, output = run_on_spec(STUB + STUB_VARIANT, "check spec.py --variant all")
    assert code == 0
    assert "skipped `Counter`, `Long`: `Counter` leaves `_describe` to a subclass" in output
    assert "violated small" in run_on_spec(STUB, "check spec.py::Counter")[1]


@pytest.mark.thorough
def test_warnings_and_skipped_variants_are_notes_in_the_gate(run_on_spec):
    text = MIXINS + STUB.replace("Short(Counter)", "Short(Counter, Safety)") + lookup('"n"')
    text += SMALL.replace("small", "forgotten")
    assert sorted(diagnostics(run_on_spec(text)[1])) == ["warning[MC178]", "warning[MC280]"]
    assert run_on_spec(text, "gate spec.py --write --yes")[0] == 0
    code, output = run_on_spec(text + STUB_VARIANT, "gate spec.py")
    assert code == 0, output
    assert "skipped `Counter`, `Long`: `Counter` leaves `_describe` to a subclass" in output
    assert "`Safety.small` is ignored: `Counter.small` hides it [MC178]" in output
    assert "`forgotten` has no decorator and is never called [MC280]" in output


@pytest.fixture
def install(tmp_path_factory, monkeypatch):
    def install(text, name="site-packages"):
        folder = tmp_path_factory.mktemp("environment") / name
        folder.mkdir()
        (folder / "vendor.py").write_text(f"from modelcheck import *\n{text}", encoding="utf-8")
        monkeypatch.syspath_prepend(folder)

    yield install
    sys.modules.pop("vendor", None)


@pytest.mark.thorough
def test_the_claims_of_an_installed_mixin_get_a_warning(run_on_spec, install):
    install(MIXINS)
    code, output = run_on_spec("from vendor import Safety" + COUNTER.format(bases="Safety, Spec"))
    assert (code, diagnostics(output)) == (0, ["warning[MC173]"])


def test_a_base_in_an_editable_package_is_checked(run_on_spec, install):
    install(PLAIN, "src")
    text = f"from vendor import Counter\nclass Small(Counter):\n    @invariant\n{SMALL}"
    assert "violated small" in run_on_spec(text)[1]


@pytest.mark.thorough
def test_an_imported_helper_cancels_a_process_without_a_comment_that_says_so(run_on_spec):
    helper = "from modelcheck import Cancelled\ndef give_up() -> None: raise Cancelled\n"
    Path("helpers.py").write_text(helper, encoding="utf-8")
    process = "    @process\n    def work(self):\n        yield 'a'\n        give_up()\n"
    assert run_on_spec(f"from helpers import give_up{PLAIN}{process}")[0] == 0


@pytest.mark.parametrize(
    "body",
    ["", "    @action\n    def audit(self): self.audits = 1\n", f"    @invariant\n{SMALL}"],
    ids=["no_action", "action", "inherited_field"],
)
def test_a_base_in_an_installed_package_gets_one_error(run_on_spec, body, install):
    install(PLAIN)
    head = "from vendor import Counter\nclass Audited(Counter):\n    audits: int = 0\n"
    code, output = run_on_spec(f"{head}    # padding\n{body}")
    assert (code, diagnostics(output)) == (150, ["error[MC173]"])
    assert "cannot come from an installed package" in output
    assert "mc init NAME --from" in output


def test_a_generated_base_is_not_blamed_on_an_installed_package(run_on_spec):
    base = "import types\nBase = types.new_class('Base', (Spec,))"
    assert "cannot find the source of `Base`" in run_on_spec(base + COUNTER.format(bases="Base"))[1]
