"""Prepare the IC3 search for lemmas at one size: its samples, its atoms and its hypotheses.

`prove/inference.py` collects reachable states, calls `prepare_strengthening`, and gives the result
to `proofs/strengthening`.  Templates, such as `c in self.holders`, are mined from the spec's code.
They are encoded by adding them to the IR as claims, and then taken out of the claims again.  Each
instance of a template is an atom, which is evaluated on all samples at once.

The samples may be only some of the reachable states, so a lemma that they allow may be false.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import islice

from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.packing import pack_state, to_packed_states
from modelcheck.engines.native.abi.state_layout import WORD_BITS, layout_fields
from modelcheck.engines.native.capacities import bounded_module
from modelcheck.engines.options import EngineOptions
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.ir.module import Claim, Typed
from modelcheck.limits import Deadline
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.encoding.unrolling import Unrolling
from modelcheck.proofs.induction import k_induction
from modelcheck.proofs.induction.k_induction import (
    Goal,
)
from modelcheck.proofs.prove.counterexamples import new_states
from modelcheck.proofs.prove.smt_encoding import encode_spec
from modelcheck.proofs.strengthening.atoms import AtomTable, instantiate_templates
from modelcheck.proofs.strengthening.bit_slicing import make_evaluator
from modelcheck.proofs.strengthening.predicate_templates import (
    Template,
    find_unencodable,
    mine_templates,
    templates_as_claims,
    unencodable_note,
)
from modelcheck.runner.engine_selection import native_unavailable_reason
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.interpreter.environment import Misspeculation
from modelcheck.semantics.packed_states import PackedStates
from modelcheck.semantics.results.verdict import Limits
from modelcheck.semantics.trace import State
from modelcheck.source.diagnostic import ConfigError


def with_claims(spec: PreparedSpec, claims: Sequence[Claim]) -> PreparedSpec:
    """Return the spec with `claims` added to its IR; the Python class is unchanged."""
    module = spec.loaded.module
    extended = Typed(replace(module, claims=(*module.claims, *claims)))
    return replace(spec, loaded=replace(spec.loaded, module=extended))


def prepare_strengthening(
    spec: PreparedSpec, states: PackedStates, deadline: Deadline
) -> tuple[k_induction.ProofContext, AtomTable, list[Goal], str | None]:
    """Return the proof context, the atom table, the lemmas that hold in `states`, and any note."""
    module = spec.loaded.module

    def encode(some: Sequence[Template]) -> k_induction.ProofContext:
        extended = with_claims(spec, templates_as_claims(some, module))
        return encode_spec(extended, (), deadline, may_narrow=False)  # in the layout of `states`

    templates, refused = mine_templates(normalise(module)), list[Template]()
    try:
        context = encode(templates)
    except ConfigError:
        refused = find_unencodable(templates, encode)
        templates = tuple(template for template in templates if template not in refused)
        context = encode(templates)
    count = len(module.claims)
    terms = context.system.claims[count:]
    # Templates are not claims: they may raise, and most are false.
    system = replace(context.system, claims=context.system.claims[:count])
    context = replace(context, unrolling=Unrolling(system))
    evaluator = make_evaluator(system.current, states, deadline.check_cancelled)
    totality = {name for name, _ in system.totality_invariants}
    plausible = [
        lemma
        for lemma in k_induction.candidate_lemmas(system)
        if evaluator.holds_everywhere(lemma.formula)
    ]
    proved, _ = k_induction.houdini(
        context, [lemma for lemma in plausible if lemma.name in totality]
    )
    hints = [lemma for lemma in plausible if lemma.name not in totality]
    table = instantiate_templates(templates, terms, evaluator)
    return replace(context, invariants=proved), table, hints, unencodable_note(refused)


def collect_reachable_states(spec: PreparedSpec, limits: Limits) -> PackedStates:
    """Return samples for lemma inference: reachable states, by the native engine if possible."""
    if native_unavailable_reason() is None:
        from modelcheck.proofs.prove.native_reachable_states import native_reachable_states

        with suppress(Unsupported, Misspeculation):
            return native_reachable_states(spec.program, limits, EngineOptions(uses_symmetry=False))
    return python_reachable_states(spec.program, limits)


def python_reachable_states(program: Program, limits: Limits) -> PackedStates:
    """Return the states that are reachable within the limits, in BFS order.

    States with an integer beyond `MAX_MAGNITUDE` are left out.
    """
    model, module = spec_model(program), program.module
    deadline, states = Deadline.start(limits), list[State]()
    with model.activate(), suppress(Misspeculation):  # keep the states so far
        found = islice(new_states(model, lambda: deadline.has_expired), limits.states)
        states.extend(map(model.system.instances.to_values, found))
    values = (pair for state in states for pair in zip(module.fields, state, strict=True))
    extents = bounded_module.extents_of(
        dict.fromkeys(value for value in values if bounded_module.needs_capacity(value[0]))
    )
    layout = layout_fields(bounded_module.with_capacities(module, extents).fields)
    limit = bounded_module.MAX_MAGNITUDE
    if extents.exceeds(limit):
        states = [
            state
            for state in states
            if not bounded_module.extents_of(zip(module.fields, state, strict=True)).exceeds(limit)
        ]
    size = layout.words * WORD_BITS // 8
    packed = b"".join(pack_state(state, layout).to_bytes(size, "little") for state in states)
    return to_packed_states(packed, layout)
