"""Assemble the LLVM modules of the liveness kernel and of the spec's predicates.

    i64 @link(i64* search, i64* ctx, i64 from, i64 until)     build the edges
    i64 @label(i64* search, i64* ctx, i64 from, i64 until)    label the positions
    i64 @survey(i64* search, i64* ctx, i64 from, i64 until)   summarise the labels
    i64 @add_initial_nodes(i64* search, i64* ctx, i64* states, i64 count)
    i64 @roam(i64* search, i64* ctx)                          build the product by BFS
    i64 @predecessor(i64* search, i64* ctx, i64 target)       find the end of a bad prefix
    i64 @approach(i64* search, i64* ctx, i64 from, i64 until) count the faults on shortest stems
    i64 @end(i64* search, i64* ctx, i64 from)                 find a node that may stutter
    i64 @decompose(i64* search, i64* ctx)                     list the SCCs
    i64 @nearest_fair_scc(i64* search, i64* ctx)              refine them under fairness
    i64 @farthest_goal(i64* search, i64* ctx, i64 scc, ...)   find one leg of a cycle

`search` is the context of the safety search, and `ctx` is indexed by `LivenessField`.  The spec
supplies `expand` and the following predicates, which return one bit per proposition or fairness
constraint, and set bit 63 to bail out:

    i64 @still(i64* ctx, i64* state)          the propositions at an initial or stuttering position
    i64 @moved(i64* ctx, i64* before, i64* after)
                                              the propositions after a step
    i64 @taken(i64* ctx, i64* before, i64* after)
                                              the active constraints that a step takes
    i64 @fair_actions_enabled(i64* state)     the fair actions that are enabled
    i64 @fair_methods_taken(i64* before, i64* after)
                                              the `@fair` methods that are true of a step
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.kernel_structs import ACTION_ID_BITS, StateIdFormat
from modelcheck.engines.native.codegen.binding_loops import TableLocation, encode_entry, entry_words
from modelcheck.engines.native.codegen.entry_points import (
    LivenessPredicates,
    compile_liveness_predicates,
)
from modelcheck.engines.native.kernel.hash_table import define_find
from modelcheck.engines.native.llvm.dsl import declare_function
from modelcheck.engines.native.llvm.emitter import LLVMObject
from modelcheck.engines.python.fairness import FairnessConstraint
from modelcheck.engines.python.value_conversion import to_declared_value
from modelcheck.engines.symmetry_group import Permutation, permute_value
from modelcheck.ir.module import Claim, Module
from modelcheck.ir.stmt import Function
from modelcheck.ir.temporal import Temporal
from modelcheck.liveness.native import product, scc, state_graph
from modelcheck.liveness.native.kernel_struct import LivenessField
from modelcheck.passes import temporal_analysis
from modelcheck.passes.temporal_analysis import abstract_free_variables
from modelcheck.results.slowdown import Cause
from modelcheck.semantics.ltl import GroundAtom
from modelcheck.source.frozen import frozen


def module_for_predicates(words: int, id_format: StateIdFormat) -> LLVMObject:
    """Return a module that declares the spec's functions, and can look up states."""
    module = llvm.Module("lassos")
    declare_function(module, "expand", (64, 64, ACTION_ID_BITS, 0))
    declare_function(module, "still", (64, 64))
    declare_function(module, "moved", (64, 64, 64))
    declare_function(module, "taken", (64, 64, 64))
    declare_function(module, "fair_actions_enabled", (64,))
    declare_function(module, "fair_methods_taken", (64, 64))
    define_find(module, words, id_format)
    return module


def liveness_module(words: int, id_format: StateIdFormat) -> LLVMObject:
    """Return the kernel for states of `words` words."""
    module = module_for_predicates(words, id_format)
    state_graph.define_check_bailout(module)
    state_graph.define_build_edges(module, words, id_format)
    state_graph.define_label(module, words, id_format)
    state_graph.define_taken_sets(module)
    state_graph.define_enabled_sets(module, words, id_format)
    state_graph.define_enabled_actions(module, words, id_format)
    state_graph.define_label_summary(module)
    product.define_add_node(module)
    product.define_add_initial_nodes(module, id_format)
    product.define_product_bfs(module, id_format)
    product.define_predecessor(module, id_format)
    product.define_find_terminal_node(module)
    product.define_stem_faults(module, id_format)
    scc.define_decompose(module, id_format)
    scc.define_nearest_fair_scc(module, words, id_format)
    scc.define_farthest_goal(module, words, id_format)
    return module


@frozen
class CompiledPredicates:
    """The IR of `compile_liveness_predicates`, and the encoders of its claim tables."""

    text: str
    claims: Mapping[str, Temporal]
    """The temporal claims by name, as compiled: their field reads may have capacities."""
    names: tuple[str, ...]
    """The actions and `@fair` methods that can be fairness constraints, with a bit each."""
    edge_names: tuple[str, ...]
    """Further such actions.  The edges of a state show which of them are enabled."""
    _sets: tuple[Claim, ...]
    """For each of them, the predicate that is true of its steps."""
    _conditions: Mapping[Function, tuple[int, temporal_analysis.AtomicProposition]]
    _size: int
    """The number of words per entry of the proposition table."""

    def fairness_entry(
        self, constraint: FairnessConstraint, permutation: Permutation | None = None
    ) -> list[int]:
        """Encode a fairness constraint, or its image under a permutation, as a table entry."""
        index = (self.names + self.edge_names).index(constraint.name)
        pairs = zip(constraint.arguments, self._sets[index].function.parameters, strict=True)
        arguments = [to_declared_value(argument, parameter.type) for argument, parameter in pairs]
        arguments = [permute_value(argument, permutation or {}) for argument in arguments]
        return encode_entry(index, self._sets[index], arguments, entry_words(self._sets))

    def proposition_entry(self, atom: GroundAtom) -> list[int]:
        """Encode an atomic proposition as a table entry."""
        bindings = dict(atom.names)
        index, condition = self._conditions[abstract_free_variables(atom.condition, bindings)]
        values = [
            bindings[parameter.name] for parameter in condition.after_step.function.parameters
        ]
        return encode_entry(index, condition.after_step, values, self._size)

    def is_step_dependent(self, atom: GroundAtom) -> bool:
        """Return whether a proposition depends on the last step or on the previous state."""
        _, condition = self._conditions[abstract_free_variables(atom.condition, dict(atom.names))]
        return condition.is_step_dependent


def compile_predicates(
    module: Module,
    actions: Sequence[str],
    claims: Sequence[Temporal],
    sites: list[Cause] | None = None,
    *,
    is_thorough: bool = False,
    edge_names: tuple[str, ...] = (),
) -> CompiledPredicates:
    """Generate the IR for the claims' propositions, these actions and the `@fair` methods.

    Raises: `Unsupported` if they cannot be compiled.
    """
    actions = [name for name in actions if name not in edge_names]
    taken = temporal_analysis.taken_predicates(module, actions)
    taken += temporal_analysis.taken_predicates(module, edge_names)[: len(edge_names)]
    propositions = temporal_analysis.parametric_propositions(claims)
    conditions = [*propositions.values()]
    stutter_atoms = tuple(condition.on_stutter for condition in conditions)
    step_atoms = tuple(condition.after_step for condition in conditions)
    size = entry_words(step_atoms)
    predicates = LivenessPredicates(
        temporal_analysis.enabled_predicates(module, actions),
        taken,
        TableLocation(
            LivenessField.FAIRNESS_TABLE, LivenessField.FAIRNESS_COUNT, entry_words(taken)
        ),
        stutter_atoms,
        step_atoms if any(condition.is_step_dependent for condition in conditions) else (),
        TableLocation(LivenessField.ATOM_TABLE, LivenessField.ATOM_COUNT, size),
    )
    numbered = dict(zip(propositions, enumerate(conditions), strict=True))
    names = (*actions, *(method.name for method in module.fair))
    claims_by_name = {claim.name: claim for claim in claims}
    text = str(compile_liveness_predicates(module, predicates, sites, is_thorough=is_thorough))
    return CompiledPredicates(text, claims_by_name, names, edge_names, taken, numbered, size)
