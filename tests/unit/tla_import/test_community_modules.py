"""The community modules.  The values are those of TLC with the modules' Java code of 2026."""

import re

import pytest

pytest.importorskip("tree_sitter_tlaplus")

from modelcheck import check
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.source.diagnostic import SpecError
from modelcheck.tla_import.comparison.graph import ROOT, SpecSearch
from modelcheck.tla_import.frontend.model import load_model
from modelcheck.tla_import.frontend.standard import OVERRIDDEN
from modelcheck.tla_import.translation.module import translate

# The inputs are variables, so that the operators run in the engine, and not when the spec loads.
INPUTS = r"""
VARIABLES s, ones, S, n, bag, chain, ring, link
Init == s = <<1, 2, 1, 3>> /\ ones = <<1, 1, 1>> /\ S = {1, 2, 3} /\ n = 5
        /\ chain = {<<1, 2>>, <<2, 3>>} /\ ring = {<<1, 2>>, <<2, 3>>, <<3, 1>>}
        /\ link = {{1, 2}, {3}} /\ bag = (2 :> 2 @@ 3 :> 1)
Next == UNCHANGED <<s, ones, S, n, bag, chain, ring, link>>
G(edges) == [node |-> S, edge |-> edges]
Digits(high, low) == 10 * high + low
IsOne(a) == a = 1
None == SubSeq(s, 1, 0)
Related(k, a, b) ==
  CASE k = "<" -> a < b [] k = "<=" -> a <= b [] k = "=" -> a = b [] k = "#" -> a # b
    [] k = "|" -> b % a = 0 [] k = "ring" -> <<a, b>> \in ring [] k = "none" -> FALSE
Table(k) == [a, b \in S |-> Related(k, a, b)]
Relations(test(_)) == {k \in {"<", "<=", "=", "#", "|", "ring", "none"} : test(k)}
"""
SEQUENCES = r"""
    ToBag(s)  =  <<2, 1, 1>>
    ToBag(None)  =  <<>>
    <<IsSorted(s, <=), IsSorted(ones, <=), IsSorted(ones, <), IsSorted(None, <)>>
      =  <<FALSE, TRUE, FALSE, TRUE>>
    IsSorted(SubSeq(s, 1, 3), #)  =  FALSE
    <<SelectInSeq(s, IsOne), SelectLastInSeq(s, IsOne), SelectInSeq(None, IsOne)>>  =  <<1, 3, 0>>
    SelectInSeq(s, LAMBDA a : 2 \div (3 - a) = 2)  =  2
    SelectLastInSeq(s, LAMBDA a : 2 \div (a - 1) = 1)  =  4
    <<SelectInSubSeq(s, 2, 4, IsOne), SelectInSubSeq(s, 4, 4, IsOne)>>  =  <<3, 0>>
    <<SelectInSubSeq(s, 9, 0, IsOne), SelectLastInSubSeq(s, 1, 0, IsOne)>>  =  <<0, 0>>
    <<SelectLastInSubSeq(s, 2, 4, IsOne), SelectLastInSubSeq(s, 1, 2, IsOne)>>  =  <<3, 1>>
    <<RemoveFirst(s, 1), RemoveFirst(s, 7)>>  =  << <<2, 1, 3>>, <<1, 2, 1, 3>> >>
    AllSubSeqs(SubSeq(s, 1, 3))  =  {<<1, 1>>, <<1, 2, 1>>, <<1, 2>>, <<1>>, <<2, 1>>, <<2>>, <<>>}
    AllSubSeqs(None)  =  {<<>>}
    Interleave(Tail(s), ones)  =  << <<2>>, <<1>>, <<1>>, <<1>>, <<3>>, <<1>> >>
    Interleave(None, None)  =  << <<>>, <<>> >>
    <<IndexFirstSubSeq(<<1, 3>>, s), IndexFirstSubSeq(<<1>>, s)>>  =  <<3, 1>>
    IndexFirstSubSeq(None, s)  =  1
    ReplaceSubSeqAt(2, <<7>>, <<0, 0>>, s)  =  <<1, 7, 3>>
    <<ReplaceFirstSubSeq(<<7, 8>>, <<1>>, s), ReplaceFirstSubSeq(<<7>>, <<9>>, s)>>
      =  << <<7, 8, 2, 1, 3>>, <<1, 2, 1, 3>> >>
    ReplaceFirstSubSeq(<<7>>, None, ones)  =  <<7, 1, 1, 1>>
    ReplaceAllSubSeqs(<<2, 2>>, <<1, 1>>, ones)  =  <<2, 2, 1>>
    ReplaceAllSubSeqs(<<1, 1>>, <<1>>, Tail(s))  =  <<2, 1, 1, 3>>
    <<ReplaceAllSubSeqs(None, <<1>>, ones), ReplaceAllSubSeqs(None, <<2>>, ones)>>
      =  << <<>>, <<1, 1, 1>> >>
    <<ReplaceAllSubSeqs(<<7>>, None, ones), ReplaceAllSubSeqs(<<7>>, None, None)>>
      =  << <<7, 1, 7, 1, 7, 1>>, <<7>> >>
    <<FoldLeft(Digits, 0, s), FoldRight(Digits, s, 0), FoldSeq(Digits, 0, s)>>  =  <<1213, 70, 70>>
    <<FoldLeftDomain(Digits, 0, s), FoldRightDomain(Digits, s, 0)>>  =  <<1234, 100>>
    <<SetToSeq(S), SetToSortSeq(S, >)>>  =  << <<1, 2, 3>>, <<3, 2, 1>> >>
    <<Max(Range(s)), CopiesIn(1, ToBag(s)), FoldSet(-, 0, S), FoldFunction(-, 0, s)>>
      =  <<3, 2, 2, 3>>
    MapThenFoldSet(-, 0, LAMBDA a : a * a, Max, S)  =  6
    MapThenFoldBag(+, 0, LAMBDA a : a * a, LAMBDA T : 0, bag)  =  17
    MapThenFoldBag(Digits, 1, LAMBDA a : a + 1, LAMBDA T : 0, bag)  =  1471
    MapThenFoldBag(+, n, LAMBDA a : a, LAMBDA T : 0, ToBag(None))  =  5
    <<FoldBag(Digits, 1, bag), SumBag(bag), ProductBag(bag)>>  =  <<1223, 7, 12>>
"""
RELATIONS = r"""
    Relations(LAMBDA k : IsReflexiveUnder(LAMBDA a, b : Related(k, a, b), S))  =  {"<=", "=", "|"}
    Relations(LAMBDA k : IsIrreflexiveUnder(LAMBDA a, b : Related(k, a, b), S))
      =  {"#", "<", "none", "ring"}
    Relations(LAMBDA k : IsSymmetricUnder(LAMBDA a, b : Related(k, a, b), S))  =  {"#", "=", "none"}
    Relations(LAMBDA k : IsAsymmetricUnder(LAMBDA a, b : Related(k, a, b), S))
      =  {"<", "none", "ring"}
    Relations(LAMBDA k : IsAntiSymmetricUnder(LAMBDA a, b : Related(k, a, b), S))
      =  {"<", "<=", "=", "none", "ring", "|"}
    Relations(LAMBDA k : IsTransitiveUnder(LAMBDA a, b : Related(k, a, b), S))
      =  {"<", "<=", "=", "none", "|"}
    Relations(LAMBDA k : IsStrictlyPartiallyOrderedUnder(LAMBDA a, b : Related(k, a, b), S))
      =  {"<", "none"}
    Relations(LAMBDA k : IsStrictlyPartiallyOrdered(Table(k), S))  =  {"<", "none"}
    Relations(LAMBDA k : IsPartiallyOrderedUnder(LAMBDA a, b : Related(k, a, b), S))
      =  {"<=", "=", "|"}
    Relations(LAMBDA k : IsPartiallyOrdered(Table(k), S))  =  {"<=", "=", "|"}
    Relations(LAMBDA k : IsStrictlyTotallyOrderedUnder(LAMBDA a, b : Related(k, a, b), S))  =  {"<"}
    Relations(LAMBDA k : IsStrictlyTotallyOrdered(Table(k), S))  =  {"<"}
    Relations(LAMBDA k : IsTotallyOrderedUnder(LAMBDA a, b : Related(k, a, b), S))  =  {"<="}
    Relations(LAMBDA k : IsTotallyOrdered(Table(k), S))  =  {"<="}
    <<IsTotallyOrderedUnder(<=, S), IsTotallyOrderedUnder(<, {})>>  =  <<TRUE, TRUE>>
"""
GRAPHS = r"""
    <<Cardinality(UndirectedSubgraph(G(chain \cup {<<2, 1>>}))), Cardinality(Graphs(S \ {3}))>>
      =  <<10, 16>>
    GraphUnion(G(chain), [node |-> {4}, edge |-> {<<4, 4>>}])
      =  [edge |-> {<<1, 2>>, <<2, 3>>, <<4, 4>>}, node |-> {1, 2, 3, 4}]
    GraphUnion(G(chain), EmptyGraph) = G(chain)  =  TRUE
    <<AllSuccessors(G(chain), {1, 3}), AllPredecessors(G(ring), {1, 3})>>  =  <<{2}, {2, 3}>>
    <<InDegree(G(chain), 1), OutDegree(G(chain), 1), OutDegree(G({<<1, 9>>}), 1)>>  =  <<0, 1, 0>>
    <<Roots(G(chain)), Leaves(G(chain)), Roots(G(ring)), Leaves(G({<<1, 1>>}))>>
      =  <<{1}, {3}, {}, {2, 3}>>
    <<Descendants(G(chain), 1), Descendants(G(ring), 1), Descendants(G(chain), 3)>>
      =  <<{2, 3}, {1, 2, 3}, {}>>
    <<Ancestors(G(chain), 3), Ancestors(G(ring), 3), Ancestors(G({<<9, 1>>}), 1)>>
      =  <<{1, 2}, {1, 2, 3}, {}>>
    <<HasCycle(G(chain)), HasCycle(G(ring)), HasCycle(G({<<2, 2>>}))>>  =  <<FALSE, TRUE, TRUE>>
    <<IsDag(G(chain)), IsDag(G(ring)), IsDag(G({<<1, 9>>})), IsDag(EmptyGraph)>>
      =  <<TRUE, FALSE, FALSE, TRUE>>
    {T \in SUBSET S : IsBipartiteWithPartitions(G(chain), T, S \ T)}  =  {{1, 3}, {2}}
    {T \in SUBSET S : IsBipartiteWithPartitions(G(ring), T, S \ T)}  =  {}
    {T \in SUBSET S : IsBipartiteWithPartitions(G({}), T, {1})}  =  {{2, 3}}
    {k \in 0..4 : SubSeq(s, 1, k) \in Path(G(chain))}  =  {1, 2}
    {k \in 0..4 : AreConnectedIn(2, k, G(chain))}  =  {2, 3}
    <<IsStronglyConnected(G(chain)), IsStronglyConnected(G(ring))>>  =  <<FALSE, TRUE>>
    <<IsStronglyConnected(EmptyGraph), AreConnectedIn(9, 9, G(ring))>>  =  <<TRUE, FALSE>>
    Cardinality(SimplePath(G(ring)))  =  9
"""
UNDIRECTED = r"""
    SimplePath(G(link))  =  {<<1, 2>>, <<1>>, <<2, 1>>, <<2>>, <<3>>}
    Cardinality(SimplePath(G(link \cup {{2, 3}})))  =  9
    {k \in 0..4 : SubSeq(s, 1, k) \in Path(G(link))}  =  {1, 2, 3}
    <<Cardinality(UndirectedGraphs(S \ {3})), Cardinality(UndirectedGraphs(S \ S))>>  =  <<8, 1>>
    ConnectedComponents(G(link))  =  {{1, 2}, {3}}
"""
NUMBERS = r"""
    <<factorial[0], factorial[n]>>  =  <<1, 120>>
    [k \in 1..8 |-> choose(n, k - 1)]  =  <<1, 5, 10, 10, 5, 1, 0, 0>>
    <<choose(0, 0), choose(0, 1), choose(6 * n, 15)>>  =  <<1, 0, 155117520>>
    {k \in 0..n + 4 : IsDyadicRational([num |-> 1, den |-> k])}  =  {1, 2, 4, 8}
    <<Half(One), Half(Zero)>>  =  <<[den |-> 2, num |-> 1], [den |-> 1, num |-> 0]>>
    Half([num |-> n + 1, den |-> 4])  =  [den |-> 4, num |-> 3]
    Add(Half(One), [num |-> n, den |-> 8])  =  [den |-> 8, num |-> 9]
    Add([num |-> n, den |-> 8], [num |-> 3, den |-> 8])  =  [den |-> 1, num |-> 1]
    Add(Zero, [num |-> n + 1, den |-> 8])  =  [den |-> 8, num |-> 6]
    Add(One, [num |-> -n - 1, den |-> 4])  =  [den |-> 2, num |-> -1]
    QuorumSystem(S \ {3})  =  {{{1, 2}, {1}}, {{1, 2}, {2}}, {{1, 2}}}
    <<{{1, 2}, {1, 3}, {2, 3}, S} \in QuorumSystem(S), {{1, 2}} \in QuorumSystem(S)>>
      =  <<TRUE, FALSE>>
    QuorumSystem(S \ S) = {}  =  TRUE
    IsCausalOrder(<<1 :> 1, 2 :> 1, 1 :> n>>, LAMBDA a : a)  =  TRUE
    IsCausalOrder(None, LAMBDA a : 1 :> a)  =  TRUE
    <<IsCausalOrder(s, LAMBDA a : 1 :> a), IsCausalOrder(ones, LAMBDA a : 1 :> a)>>
      =  <<FALSE, FALSE>>
    IsCausalOrder(<<1 :> n @@ 2 :> 1, 2 :> 1>>, LAMBDA a : a)  =  FALSE
    <<n & 6, n | 6, n ^^ 6, Not(n), shiftR(n, 1)>>  =  <<4, 7, 3, 2, 2>>
    <<AssertEq(n, 5), AssertEq(n, 6)>>  =  <<TRUE, FALSE>>
    <<TLCNoOp(n), TLCCache(n + 1, {n})>>  =  <<5, 6>>
"""
TEXT = r"""
    <<zeroPadN(n, 3), zeroPadN(123, 2), zeroPadN(0, 0)>>  =  <<"005", "123", "0">>
    <<PrettyPrint(Zero), PrettyPrint(One), PrettyPrint(Half(One))>>  =  <<"0", "1", "1/2">>
    <<ReplaceAllSubSeqs("x", "aa", "aaabaa"), ReplaceAllSubSeqs("x", "", "ab")>>
      =  <<"xabx", "xaxb">>
    ReplaceFirstSubSeq("x", "b", "abb")  =  "axb"
    Line(1, 2, 3, n, [x1 |-> "0", fill |-> "red"]).attrs
      =  [fill |-> "red", x1 |-> "1", x2 |-> "3", y1 |-> "2", y2 |-> "5"]
    Circle(1, 2, n, <<>>).attrs  =  [cx |-> "1", cy |-> "2", r |-> "5"]
    Rect(1, 2, 3, n, <<>>).attrs  =  [height |-> "5", width |-> "3", x |-> "1", y |-> "2"]
    Text(1, n, "a", <<>>)
      =  [attrs |-> [x |-> "1", y |-> "5"], children |-> <<>>, innerText |-> "a", name |-> "text"]
    Image(1, 2, 3, n, "a", <<>>).attrs["xlink:href"]  =  "a"
    <<Group(<<>>, <<>>).name, SVGDoc(Svg(<<>>, <<>>), 1, 2, 3, n, <<>>).attrs.viewBox>>
      =  <<"g", "1 2 3 5">>
"""
COMPILED = [
    pytest.param("SequencesExt, BagsExt", SEQUENCES, id="sequences"),
    pytest.param("Relation", RELATIONS, id="relations", marks=pytest.mark.thorough),
    pytest.param("Graphs", GRAPHS, id="graphs", marks=pytest.mark.thorough),
    pytest.param("UndirectedGraphs", UNDIRECTED, id="undirected"),
    pytest.param(
        "Combinatorics, DyadicRationals, Quorum, VectorClocks, Bitwise, TLCExt",
        NUMBERS,
        id="numbers",
        marks=pytest.mark.thorough,
    ),
]
INTERPRETED = pytest.param("IOUtils, SequencesExt, DyadicRationals, SVG", TEXT, id="text")


def load(folder, extends, equations, definitions="", **modules):
    """Load a model with an invariant `Case<n>` for each equation."""
    cases = re.split(r"\n    (?=\S)", equations.strip())
    claims = {f"Case{n}": case.replace("  =  ", ") = (") for n, case in enumerate(cases)}
    modules["M"] = f"EXTENDS Integers, Sequences, FiniteSets, {extends}{INPUTS}{definitions}\n"
    modules["M"] += "\n".join(f"{name} == ({claim})" for name, claim in claims.items())
    for name, body in modules.items():
        (folder / f"{name}.tla").write_text(f"---- MODULE {name} ----\n{body}\n====")
    (folder / "M.cfg").write_text(f"INIT Init NEXT Next INVARIANTS {' '.join(claims)}")
    return load_model(folder / "M.tla", folder / "M.cfg")


def failures(folder, model):
    """Write the spec, and return its false equations and its evaluation error."""
    translation, spec = translate(model, chooses_least=False), folder / "m.py"
    spec.write_text(translation.source)
    program = prepare_single_spec(str(spec), ()).program
    graph = SpecSearch(program, translation, [*translation.invariants]).run()
    assert graph.error or graph.successors[ROOT]
    return sorted(name for _, name in graph.violations), graph.error


def diagnostic(folder, extends, expression, **modules):
    with pytest.raises(SpecError) as caught:
        load(folder, extends, expression, **modules)
    return caught.value.diagnostics[0]


@pytest.mark.thorough
@pytest.mark.parametrize(("extends", "equations"), [*COMPILED, INTERPRETED])
def test_the_operators_have_the_values_that_tlc_gives(tmp_path, extends, equations):
    assert failures(tmp_path, load(tmp_path, f"TLC, {extends}", equations)) == ([], "")


@pytest.mark.thorough
@pytest.mark.parametrize(("extends", "equations"), COMPILED)
def test_the_operators_are_compiled(tmp_path, extends, equations):
    model, spec = load(tmp_path, f"TLC, {extends}", equations), tmp_path / "m.py"
    spec.write_text(translate(model, chooses_least=False).source)
    assert check(spec, engine="native", cross_check="off").verdict == "holds"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("extends", "expression"),
    [
        ("SequencesExt", "SelectInSubSeq(s, 1, 5, IsOne)"),
        ("SequencesExt", "SelectLastInSubSeq(s, 0, 4, IsOne)"),
        ("SequencesExt", "IndexFirstSubSeq(<<9>>, s)"),
        ("SequencesExt", "Interleave(ones, s)"),
        ("Graphs", "Descendants(G(ring), 9)"),
        ("Combinatorics", "choose(n, -1)"),
    ],
)
def test_an_operator_raises_where_tlc_fails(tmp_path, extends, expression):
    model = load(tmp_path, f"TLC, {extends}", f"Cardinality({{{expression}}})  =  1")
    _, error = failures(tmp_path, model)
    assert error


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("extends", "equation"),
    [
        ("Bags", "CopiesIn(2, 2 :> n)  =  5"),
        ("TLC, Graphs", "Last(s) + Max(S)  =  6"),
        ("TLC, FiniteSetsExt", "Sum(S) + Product(S)  =  12"),
        ("TLC, SequencesExt", "ReduceSeq(-, s, 0)  =  -3"),
        ("TLC", "LET I == INSTANCE SequencesExt IN I!Range(s)  =  S"),
        ("TLC, CSV, HTML, ShiViz", 'CSVWrite("%1$s", <<TLCGet("level")>>, "a.csv")  =  TRUE'),
    ],
)
def test_what_some_release_of_a_module_exports_is_defined(tmp_path, extends, equation):
    assert failures(tmp_path, load(tmp_path, extends, equation)) == ([], "")


@pytest.mark.thorough
def test_the_definitions_of_a_model_take_precedence(tmp_path):
    model = load(
        tmp_path,
        "TLC, Graphs, SequencesExt, FiniteSetsExt, Own, VectorClocks",
        "<<Roots(n), Path, Sum(n), IsSorted(n, 1), CausalOrder>>  =  <<6, 7, 8, 9, 10>>",
        definitions="Roots(a) == a + 1 Path == 7",
        Own="EXTENDS Naturals Sum(a) == a + 3 IsSorted(a, b) == a + 4 * b",
        VectorClocks="CausalOrder == 10",
    )
    assert failures(tmp_path, model) == ([], "")


@pytest.mark.thorough
def test_a_definition_that_a_bundled_one_hides_as_in_tlc_gets_a_note(tmp_path):
    own = "Roots(graph) == {7}"
    model = load(tmp_path, "TLC, Graphs, Own", "Roots(G(chain))  =  {1}", Own=own)
    assert failures(tmp_path, model) == ([], "")
    (note,) = model.notes
    assert "`Roots` in M is that of the community module Graphs, not that of Own" in note
    model = load(tmp_path, "TLC, Own, Graphs", "Roots(G(chain))  =  {7}", Own=own)
    assert (failures(tmp_path, model), model.notes) == (([], ""), ())


def test_an_edited_copy_of_a_module_is_imported_as_it_is_written(tmp_path):
    copy = "MapThenFoldSet(op(_, _), base, f(_), choose(_), T) == LET iter == base IN iter"
    equation = "MapThenFoldSet(+, 0, LAMBDA a : a, LAMBDA T : 1, {1})  =  0"
    assert failures(tmp_path, load(tmp_path, "TLC, Folds", equation, Folds=copy)) == ([], "")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("helper", "body", "expected"),
    [("0", "Helper(s)", 3), ("0 (* c *)", " Helper( s )", 3), ("1", "Helper(s)", 1), ("0", "a", 2)],
)
def test_only_a_known_definition_is_overridden(tmp_path, monkeypatch, helper, body, expected):
    # If this digest changes, so do all those in the table.
    monkeypatch.setitem(OVERRIDDEN, "SequencesExt", "SelectInSubSeq/2f1b21f9")
    copy = f"LOCAL Helper(s) == {helper} SelectInSubSeq(s, a, b, t(_)) == {body}"
    copy += " Second(s, t(_)) == SelectInSubSeq(s, 2, 4, t)"
    model = load(
        tmp_path, "TLC, SequencesExt", f"Second(s, IsOne)  =  {expected}", SequencesExt=copy
    )
    assert failures(tmp_path, model) == ([], "")


@pytest.mark.thorough
def test_a_missing_operator_is_named_as_missing_and_its_source_can_be_included(tmp_path):
    error = diagnostic(tmp_path, "TLC, SequencesExt", "SelectLastInSeqs(s)  =  4")
    assert error.message.endswith("is missing from the bundled SequencesExt")
    assert "`--include`" in error.help
    assert "write" not in error.help
    (source := tmp_path / "source").mkdir()
    (source / "SequencesExt.tla").write_text(
        "---- MODULE SequencesExt ----\nEXTENDS Sequences SelectLastInSeqs(s) == Len(s)\n===="
    )
    model = load_model(tmp_path / "M.tla", tmp_path / "M.cfg", include=[source])
    assert failures(tmp_path, model) == ([], "")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("extends", "expression", "words"),
    [
        ("TLC", "ToBag(s)", "add `EXTENDS SequencesExt`"),
        ("TLC, HTML", "HTMLNewLine", "missing from the bundled HTML"),
        ("TLC", "LET I == INSTANCE Graphs IN I!Absent", "missing from the bundled Graphs"),
        ("TLC, Graphs", "Digit(1, 2)", "write `Digits`"),
        ("TLC, Statistics", "ChiSquare(s, s, n)", "cannot import `ChiSquare`"),
        ("TLC, VectorClocks", "CausalOrder(s, Len, Len, Len)", "cannot import `CausalOrder`"),
    ],
)
def test_a_name_without_a_definition_has_its_cause(tmp_path, extends, expression, words):
    error = diagnostic(tmp_path, extends, expression)
    assert words in f"{error.message} {error.help}"
