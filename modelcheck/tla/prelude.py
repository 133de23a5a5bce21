"""Utility operators emitted on demand, standard modules and reserved words."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

DEFINITIONS: Final[Mapping[str, str]] = {
    "Min": r"""
Min(S) == CHOOSE x \in S : \A y \in S : x <= y""",
    "Max": r"""
Max(S) == CHOOSE x \in S : \A y \in S : x >= y""",
    "Least": r"""
\* The least element of S, and the largest, in an order of its own.
Least(S, Before(_, _)) == CHOOSE x \in S : \A y \in S : ~Before(y, x)""",
    "Greatest": r"""
Greatest(S, Before(_, _)) == CHOOSE x \in S : \A y \in S : ~Before(x, y)""",
    "The": r"""
\* The only element of S: TLC stops if there is none, or another one.
The(S) == CHOOSE x \in S : S = {x}""",
    "TheOr": r"""
\* The only element of S, or `default` if S is empty.
TheOr(S, default) == IF S = {} THEN default ELSE CHOOSE x \in S : S = {x}""",
    "Range": r"""
Range(f) == {f[x] : x \in DOMAIN f}""",
    "Without": r"""
\* The function f without a value for x.
Without(f, x) == [y \in DOMAIN f \ {x} |-> f[y]]""",
    "WithCount": r"""
\* The bag b with x in it n times.
WithCount(b, x, n) == IF n = 0 THEN Without(b, x) ELSE (x :> n) @@ b""",
    "Given": r"""
\* What f has for x, or `default` if x is not in its domain.
Given(f, x, default) == IF x \in DOMAIN f THEN f[x] ELSE default""",
    "Present": r"""
\* x, which must be in S.
Present(x, S) ==
    IF x \in S THEN x ELSE Assert(FALSE, "an element that is not there")""",
    "IsPrefix": r"""
IsPrefix(s, t) == Len(s) <= Len(t) /\ s = SubSeq(t, 1, Len(s))""",
    "First": r"""
\* The first n elements of s, or all of them if there are fewer.
First(s, n) == SubSeq(s, 1, IF n < Len(s) THEN n ELSE Len(s))""",
    "Until": r"""
\* The first n elements of s; a negative n leaves out so many at the end.
Until(s, n) == SubSeq(s, 1, IF n < 0 THEN Len(s) + n ELSE IF n < Len(s) THEN n ELSE Len(s))""",
    "Position": r"""
\* The first place of x in the sequence s.
Position(s, x) ==
    CHOOSE i \in DOMAIN s : s[i] = x /\ \A j \in 1..(i - 1) : s[j] # x""",
    "RemoveAt": r"""
\* The sequence s without its element at i.
RemoveAt(s, i) == SubSeq(s, 1, i - 1) \o SubSeq(s, i + 1, Len(s))""",
    "Sum": r"""
\* The sum of all f[x].
RECURSIVE Sum(_)
Sum(f) == IF DOMAIN f = {} THEN 0
          ELSE LET x == CHOOSE x \in DOMAIN f : TRUE
               IN  f[x] + Sum([y \in DOMAIN f \ {x} |-> f[y]])""",
    "Reverse": r"""
Reverse(s) == [i \in DOMAIN s |-> s[Len(s) + 1 - i]]""",
    "Ascending": r"""
\* The elements of S in their order.
Ascending(S, Before(_, _)) ==
    [i \in 1..Cardinality(S) |->
         CHOOSE x \in S : Cardinality({y \in S : Before(y, x)}) = i - 1]""",
    "Precedes": r"""
\* The lexicographic order of sequences.
Precedes(s, t, Before(_, _)) ==
    \E i \in DOMAIN t : /\ i <= Len(s) + 1
                        /\ \A j \in 1..(i - 1) : s[j] = t[j]
                        /\ i <= Len(s) => Before(s[i], t[i])""",
    "AnyOrder": r"""
\* The elements of S as a sequence, where nothing depends on their order.
RECURSIVE AnyOrder(_)
AnyOrder(S) == IF S = {} THEN <<>>
               ELSE LET x == CHOOSE x \in S : TRUE
                    IN  <<x>> \o AnyOrder(S \ {x})""",
    "Flatten": r"""
\* The concatenation of a sequence of sequences.
RECURSIVE Flatten(_)
Flatten(s) == IF Len(s) = 0 THEN <<>> ELSE Head(s) \o Flatten(Tail(s))""",
    "Stepped": r"""
\* The numbers a, a + n, a + 2 * n, ... that come before b.
Stepped(a, b, n) ==
    [i \in 1..Max({0, IF n > 0 THEN (b - a + n - 1) \div n
                               ELSE (a - b - n - 1) \div (-n)}) |->
         a + (i - 1) * n]""",
    "FromStart": r"""
\* The place in s of the index i, which counts from 0 or, below 0, from the end.
FromStart(s, i) == IF i < 0 THEN Len(s) + i + 1 ELSE i + 1""",
    "Between": r"""
\* The elements of s from index a up to index b, both clipped to s.
Between(s, a, b) ==
    SubSeq(s, Max({1, FromStart(s, a)}), Min({Len(s), FromStart(s, b) - 1}))""",
    "FromPairs": r"""
\* The function of a sequence of pairs; the last pair with a key counts.
FromPairs(s) ==
    [x \in {s[i][1] : i \in DOMAIN s} |->
         s[Max({i \in DOMAIN s : s[i][1] = x})][2]]""",
    "SeqToBag": r"""
SeqToBag(s) == [x \in Range(s) |-> Cardinality({i \in DOMAIN s : s[i] = x})]""",
    "BagMax": r"""
BagMax(a, b) ==
    [x \in DOMAIN a \union DOMAIN b |-> Max({CopiesIn(x, a), CopiesIn(x, b)})]""",
    "BagMin": r"""
BagMin(a, b) == [x \in DOMAIN a \intersect DOMAIN b |-> Min({a[x], b[x]})]""",
    "Quotient": r"""
\* Division that rounds down, also by a negative number.
Quotient(a, b) == IF b > 0 THEN a \div b ELSE (-a) \div (-b)""",
    "Remainder": """
Remainder(a, b) == IF b > 0 THEN a % b ELSE -((-a) % (-b))""",
    "Product": r"""
\* The functions that take each f[x] from the set S[x].  TLC would enumerate
\* a bare UNION with repetitions.
Product(S) ==
    {f \in [DOMAIN S -> {y : y \in UNION Range(S)}] :
        \A x \in DOMAIN S : f[x] \in S[x]}""",
}
"""The operators by name, in output order."""

_USES: Final[Mapping[str, set[str]]] = {
    "WithCount": {"Without", ":>"},
    "Present": {"Assert"},
    "IsPrefix": {"Len"},
    "First": {"Len"},
    "Until": {"Len"},
    "RemoveAt": {"Len"},
    "Reverse": {"Len"},
    "Ascending": {"Cardinality"},
    "Precedes": {"Len"},
    "AnyOrder": {"\\o"},
    "Flatten": {"Len"},
    "Stepped": {"Max"},
    "FromStart": {"Len"},
    "Between": {"Min", "Max", "FromStart"},
    "FromPairs": {"Max"},
    "SeqToBag": {"Range", "Cardinality"},
    "BagMax": {"Max", "CopiesIn"},
    "BagMin": {"Min"},
    "Product": {"Range"},
}
"""The earlier definitions that a definition uses, and an operator of each standard module."""

BOUND_NAMES: Final = frozenset([*"Sabfijnstxy", "default", "Before"])
"""The names that the definitions bind, which must not be declared above them."""

_MODULES: Final = {
    "Sequences": {"Seq", "Len", "Append", "Head", "Tail", "SubSeq", "SelectSeq", "\\o"},
    "FiniteSets": {"Cardinality", "IsFiniteSet"},
    "Bags": {"(+)", "(-)", "SetToBag", "BagToSet", "CopiesIn", "BagCardinality", "EmptyBag"},
    "TLC": {"@@", ":>", "Assert", "Permutations", "SortSeq", "TLCEval"},
}
"""The standard modules, and the operators of each that an export may use."""

KEYWORDS: Final = frozenset(
    [
        "ASSUME",
        "ASSUMPTION",
        "AXIOM",
        "BY",
        "CASE",
        "CHOOSE",
        "CONSTANT",
        "CONSTANTS",
        "DEF",
        "DEFINE",
        "DEFS",
        "DOMAIN",
        "ELSE",
        "ENABLED",
        "EXCEPT",
        "EXTENDS",
        "HAVE",
        "HIDE",
        "IF",
        "IN",
        "INSTANCE",
        "LAMBDA",
        "LEMMA",
        "LET",
        "LOCAL",
        "MODULE",
        "NEW",
        "OBVIOUS",
        "OMITTED",
        "ONLY",
        "OTHER",
        "PICK",
        "PROOF",
        "PROPOSITION",
        "PROVE",
        "QED",
        "RECURSIVE",
        "SF_",
        "STATE",
        "SUBSET",
        "SUFFICES",
        "TAKE",
        "TEMPORAL",
        "THEN",
        "THEOREM",
        "UNCHANGED",
        "UNION",
        "USE",
        "VARIABLE",
        "VARIABLES",
        "WF_",
        "WITH",
        "WITNESS",
        "TRUE",
        "FALSE",
        "BOOLEAN",
        "STRING",
        "ACTION",
        "COROLLARY",
    ]
)

RESERVED: Final = KEYWORDS.union(
    DEFINITIONS,
    # The keywords of TLC's configuration files.
    ["SPECIFICATION", "INIT", "NEXT", "VIEW", "SYMMETRY", "ALIAS", "TYPE", "TYPE_CONSTRAINT"],
    ["INVARIANT", "INVARIANTS", "PROPERTY", "PROPERTIES", "CONSTRAINT", "CONSTRAINTS"],
    ["ACTION_CONSTRAINT", "ACTION_CONSTRAINTS", "CHECK_DEADLOCK", "POSTCONDITION"],
    *_MODULES.values(),
    [
        "Int",
        "Nat",
        "Real",
        "Infinity",
        "Print",
        "PrintT",
        "JavaTime",
        "TLCGet",
        "TLCSet",
        "RandomElement",
        "Any",
        "ToString",
        "TLCEval",
        "TLCExt",
        "IsABag",
        "BagIn",
        "BagUnion",
        "SubBag",
        "BagOfAll",
        "SumSeq",
        "None",
        "Init",
        "Next",
        "Spec",
        "Fairness",
        "TypeOK",
        "Symmetry",
        "vars",
        "NoDeadlock",
    ],
)
"""Identifiers unavailable to a spec: keywords, standard operators and generated definitions."""


def with_dependencies(symbols: Iterable[str]) -> frozenset[str]:
    """Return `symbols` and all that the library definitions among them use."""
    closure = set(symbols)
    # One backward pass suffices, because a definition uses only earlier ones.
    for name in reversed(list(DEFINITIONS)):
        if name in closure:
            closure |= _USES.get(name, set())
    return frozenset(closure)


def required_modules(symbols: Iterable[str]) -> list[str]:
    """Return the standard modules to extend: `Integers`, and those that define `symbols`."""
    used = set(symbols)
    return ["Integers", *(name for name, operators in _MODULES.items() if operators & used)]
