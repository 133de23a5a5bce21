"""An untrusted search for lemmas, which takes its atoms from the spec's types.

It works on the first-order queries of a proof, at a few small sizes.  It blocks each counterexample
to induction with the cheapest clause that no sampled state refutes.  Whatever it finds is pasted
into the spec and proved like any claim, so a mistake here cannot make a false claim hold.

    clause_lemmas       the entry point: the strategies, and the trials of their lemmas
    search              one search: it puts the following together
    obstacles           why a spec does not suit the search, and the rewrite that helps

    formulas            the queries as trees, and the classes of their integers
    problem             the steps and claims of a spec, as such trees
    state_walk          the parts of the state, by a walk over the types of its fields
    handles             dicts inside messages, such as vector clocks
    predicates          the types of facts, of their projections, and of counts
    vocabulary          the facts about integers, and the variables of a lemma
    thresholds          the comparisons of a count with the sizes, taken from the guards
    derived_predicates  the projections and counts of single facts
    witnesses           conclusions of the forms "some node ..." and "a quorum ..."

    sizes               which sizes to sample and to solve
    circuit             AND gates, evaluated for many states at once
    grounding           a formula at one size, as a circuit
    instances           the circuit for one step at one size
    walks               random walks on that circuit
    samples             the states of those walks, in columns
    sat                 incremental SAT queries about a circuit

    literals            all literals of a clause, numbered, and which are true in a state
    cubes               a clause, stored as the conjunction that it forbids
    separation          the cheapest cubes that are true in one state and in no sample
    houdini             the main loop
    printing            cubes as `@invariant(lemma=True)` methods

To infer a new kind of lemma, extend this search.  Do not add a template, since templates do not
carry over from one style of spec to the next.  A new test of the state is a fact in `state_walk.py`
or `vocabulary.py`, with its formula and its source.  A new form of conclusion goes in
`witnesses.py`.  Add a spec that needs it to the tests.  Then run `benchmarks/inference.py` and the
textbook specs with several seeds, because a wider vocabulary can drown the search.
"""
