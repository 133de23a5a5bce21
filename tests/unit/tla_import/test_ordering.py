"""CHOOSE and SetToSeq follow TLC's order, and keep a SYMMETRY until a choice breaks it."""

from __future__ import annotations

from itertools import cycle
from pathlib import Path
from random import Random

import pytest

pytest.importorskip("tree_sitter_tlaplus")

from modelcheck import check
from modelcheck.cli.main import run
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.tla_import.comparison.graph import ROOT, SpecSearch
from modelcheck.tla_import.frontend.model import load_model
from modelcheck.tla_import.translation.module import translate
from tests.support.oracles.tlc import PACKAGE, needs_tlc

CONSTANTS = "CONSTANTS Early = Early S = {s2, s1, s3} Nil = Nil Late = Late"


def write_model(folder: Path, text: str, config: str = "", extends: str = "") -> Path:
    module = folder / "M.tla"
    module.write_text(
        f"---- MODULE M ----\nEXTENDS Integers, Sequences, FiniteSets, TLC{extends}\n"
        f"CONSTANTS Early, S, Nil, Late\nSym == Permutations(S)\n{text}\n===="
    )
    module.with_suffix(".cfg").write_text(f"INIT Init NEXT Next {CONSTANTS} {config}")
    return module


def translated(module: Path, *, chooses_least: bool = False):
    translation = translate(
        load_model(module, module.with_suffix(".cfg")), chooses_least=chooses_least
    )
    module.with_name("m.py").write_text(translation.source)
    return translation


def initial(folder: Path, expression: str, extends: str = "") -> Path:
    text = f"VARIABLE x\nValue == {expression}\nInit == x = Value\nNext == UNCHANGED x"
    return write_model(folder, text, extends=extends)


def value_of(module: Path, *, chooses_least: bool = False) -> str:
    translation = translated(module, chooses_least=chooses_least)
    program = prepare_single_spec(str(module.with_name("m.py")), ()).program
    ((value,),) = SpecSearch(program, translation, ()).run().successors[ROOT]
    return value


FIRST = {
    "S": "s2",
    r"{Late, Nil} \cup S": "s2",
    r"{Nil, Early, Late}": "Early",
    "{0, Late}": "Late",
    '{"zebra", "apple"}': '"zebra"',
    '{"zebra", "x"}': '"x"',  # an identifier precedes every literal
    '{"zebra", "b", "a"}': '"a"',  # even one of Naturals
    '{"zebra", "Nat", "1"}': '"1"',
    "{<<0, 0>>, <<1>>}": "<<1>>",
    "{[q |-> 1, p |-> 0], [p |-> 1, q |-> 0]}": "[p |-> 1, q |-> 0]",
    "{[q |-> 0, p |-> 0], [z |-> 0]}": "[z |-> 0]",
    "{[q |-> 1, p |-> 0], [q |-> 0, z |-> 0]}": "[p |-> 0, q |-> 1]",
    "{1 :> 0 @@ 3 :> 0, 1 :> 1 @@ 2 :> 0}": "<<1, 0>>",
}
"""The first element of each set in a current TLC.  TLC 2.15 differs in the last two."""


@pytest.mark.parametrize("elements", FIRST)
def test_a_choice_in_a_constant_takes_the_first_element_in_tlcs_order(elements, tmp_path):
    assert value_of(initial(tmp_path, rf"CHOOSE c \in {elements} : TRUE")) == FIRST[elements]


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        (r"CHOOSE c \in {<<1>>, <<1, 0>>} : 1 \div c[Len(c)] = 1", "<<1>>"),
        (r'CHOOSE c \in {"zebra", "apple"} : ("zebra" :> TRUE)[c]', '"zebra"'),
        (r"CHOOSE c \in {Early, Late} : (Early :> TRUE)[c]", "Early"),
    ],
)
def test_no_element_is_tested_after_the_first_match(expression, expected, tmp_path):
    assert value_of(initial(tmp_path, expression)) == expected


def test_a_set_is_listed_in_tlcs_order(tmp_path):
    module = initial(tmp_path, 'SetToSeq({"pear", "zebra", "apple"})', ", SequencesExt")
    assert value_of(module) == '<<"pear", "zebra", "apple">>'


def test_the_literals_of_an_extended_module_precede_those_of_the_root(tmp_path):
    (tmp_path / "Base.tla").write_text('---- MODULE Base ----\nFruit == "pear"\n====')
    module = initial(tmp_path, r'CHOOSE c \in {"apple", "pear"} : TRUE', ", Base")
    assert value_of(module) == '"pear"'


def test_choose_least_takes_the_least_candidate(tmp_path):
    module = initial(tmp_path, r'CHOOSE c \in {"zebra", "apple"} : TRUE')
    assert value_of(module, chooses_least=True) == '"apple"'


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("expression", "extends", "expected"),
    [
        (r"CHOOSE c \in 1..3 : \A d \in 1..3 : c >= d", "", []),
        (r"CHOOSE c \in S : c = Nil", "", []),
        ("Max(1..3)", ", FiniteSetsExt", []),
        (r"CHOOSE c \in 1..3 : \A d \in 1..2 : c >= d", "", ["as it does in TLC"]),
        (r'CHOOSE c \in {"up", "down"} : TRUE', "", ["as it does in TLC"]),
        (r'CHOOSE c \in {"up", "down"} : TRUE', ", Functions", ["is not certain"]),
        (r'CHOOSE c \in {"+", "-"} : TRUE', "", ["is not certain"]),
        (r"CHOOSE c \in {ToString(k) : k \in 1..2} : TRUE", "", ["is not certain"]),
    ],
)
def test_a_note_names_each_choice_that_may_matter(expression, extends, expected, tmp_path):
    notes = translated(initial(tmp_path, expression, extends)).notes
    for note, words in zip(notes, expected, strict=True):
        assert note.startswith("M.tla:6: ")
        assert words in note


POOL = r"""VARIABLE free
Init == free = S
Next == free' = IF free = {} THEN S ELSE free \ {CHOOSE s \in free : TRUE}
"""
OWNERS = r"""VARIABLE held
Init == held = {}
Lock(s) == [owner |-> s, mode |-> IF held = {} THEN "write" ELSE "read"]
Next == \E s \in S : held' = IF \E h \in held : h.owner = s
                             THEN held \ {CHOOSE h \in held : h.owner = s}
                             ELSE held \cup {Lock(s)}
"""
AGREEMENT = r"""VARIABLE picks
Init == picks = [s \in S |-> Nil]
Next == \E s \in S : picks' = [picks EXCEPT ![s] = CHOOSE t \in DOMAIN picks : TRUE]
Inv == \A s \in S : picks[s] \in {Nil, CHOOSE t \in DOMAIN picks : TRUE}
"""
CHOICE_IN_A_CLAIM = r"""VARIABLE up
Init == up = {}
Next == \E s \in S : up' = up \cup {s}
Inv == Cardinality(up) = 1 => (CHOOSE s \in S : up = up) %s up
"""
TIE = r"""VARIABLES level, top
Best == LET s == CHOOSE t \in S : \A u \in S : level[t] >= level[u] IN %s
Init == level = [s \in S |-> 0] /\ top = Nil
Next == \E s \in S : level' = [level EXCEPT ![s] = 1] /\ top' = Best'
"""
TIE_IN_A_CALLEE = r"""VARIABLES level, top
Entry(f) == LET s == CHOOSE t \in S : \A u \in S : f[t] >= f[u] IN [by |-> s, at |-> f[s]]
Height(entry) == entry.at
Init == level = [s \in S |-> 0] /\ top = 0
Next == \E s \in S : /\ level' = [level EXCEPT ![s] = 1]
                     /\ LET best == Entry(level') IN top' = Height(best)
"""
NAMED_ELEMENT = r"""VARIABLE seen
Leader == CHOOSE s \in S : TRUE
Init == seen = {}
Next == \E s \in S : seen' = IF s = Leader THEN {} ELSE seen \cup {s}
"""
CHOICE_IN_A_CONSTANT = r"""VARIABLE at
After == [s \in S |-> CHOOSE t \in S : t # s]
Init == at \in S
Next == at' = After[at]
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param(POOL, 4, id="several candidates"),
        pytest.param(OWNERS, 7, id="one candidate"),  # 0 to 3 locks, at most one of them to write
        pytest.param(TIE % "level[s]", 4, id="one result"),
        pytest.param(TIE % "{s}", 8, id="several results"),
        pytest.param(TIE_IN_A_CALLEE, 4, id="one result in the caller"),
        pytest.param(NAMED_ELEMENT, 3, id="the other elements stay symmetric"),
        pytest.param(AGREEMENT, 8, id="the same candidate each time"),
        pytest.param(CHOICE_IN_A_CLAIM % r"\in", "violated", id="not the first"),
        pytest.param(CHOICE_IN_A_CLAIM % r"\notin", "violated", id="the first"),
        pytest.param(CHOICE_IN_A_CONSTANT, 3, id="a constant"),
    ],
)
def test_symmetry_is_kept_until_a_choice_breaks_it(text, expected, tmp_path):
    config = "SYMMETRY Sym INVARIANT Inv" if "Inv ==" in text else "SYMMETRY Sym"
    translation = translated(write_model(tmp_path, text, config))
    assert any("SYMMETRY" in note for note in translation.notes)
    result = check(tmp_path / "m.py", engine="native", workers=1)
    assert (result.figures.distinct if result.verdict == "holds" else result.verdict) == expected


def random_values(random: Random, depth: int):
    """Return a function that draws the text of a value of one random type.

    Records have the same fields, and functions the same domain: TLC 2.15 compares others key by
    key, where a current TLC compares the whole domains first.
    """
    atoms = [
        ["0", "-1", "2", "10"],
        ["TRUE", "FALSE"],
        ['"zebra"', '"apple"', '"b"', '"Next"', '"mode"'],
        ["Late", "Nil", "Early"],
        ["Late", "Nil", "Early", r"(CHOOSE s \in S : TRUE)"],
    ]
    if depth == 0:
        options = random.choice(atoms)
        return lambda: random.choice(options)
    first, second = (random_values(random, random.randrange(depth)) for _ in range(2))
    left, right = (f"{letter}{random.randrange(10**6)}" for letter in "fg")

    def several() -> str:
        return ", ".join(first() for _ in range(random.randint(1, 3)))

    def record() -> str:
        fields = [f"{left} |-> {first()}", f"{right} |-> {second()}"]
        return f"[{', '.join(random.sample(fields, 2))}]"

    return random.choice(
        [
            lambda: f"{{{several()}}}",
            lambda: rf"[k \in 1..{random.randint(0, 2)} |-> {first()}]",
            lambda: f"<<{first()}, {second()}>>",
            lambda: f"(Late :> {first()} @@ Early :> {first()})",
            record,
            lambda: random.choice([record(), record(), "Nil", f"[{left} |-> {first()}]"]),
        ]
    )


def random_model(folder: Path, seed: int, count: int) -> Path:
    """Write a model whose steps remove the first element from each of `count` random sets."""
    random = Random(seed)  # noqa: S311  # test data
    names = [f"v{number}" for number in range(count)]
    sets, step = [], []
    for name, operator in zip(names, cycle(["First", "FirstMatch"])):
        draw = random_values(random, random.randint(0, 2))
        sets.append(f"All_{name} == {{{', '.join(draw() for _ in range(5))}}}")
        first = f"{operator}({name})"
        step.append(rf"{name}' = IF {name} = {{}} THEN {{}} ELSE {name} \ {{{first}}}")
    lines = [
        f"VARIABLES {', '.join(names)}",
        r"First(set) == CHOOSE element \in set : TRUE",
        r"FirstMatch(set) == CHOOSE element \in set : 9 \div Cardinality(set) > 0",
        *sets,
        "Init == " + r" /\ ".join(f"{name} = All_{name}" for name in names),
        "Next == " + r" /\ ".join(f"({part})" for part in step),
    ]
    return write_model(folder, "\n".join(lines))


@needs_tlc
@pytest.mark.thorough
@pytest.mark.full_cross_check
def test_random_values_are_chosen_as_in_tlc_also_by_compiled_code(tmp_path):
    jar = Path(PACKAGE.origin).with_name("tla2tools.jar")
    assert run(["import", str(random_model(tmp_path, seed=1, count=12)), "--tlc", str(jar)]) == 0
    result = check(tmp_path / "m.py", engine="native", workers=1)  # which is cross-checked
    assert result.verdict == "holds"
