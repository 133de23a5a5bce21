"""Render `docs/contributing/algorithms.md` from the headers of the modules in `TOPICS`."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from support.documents.docstrings import module_docstring

SOURCE: Final = Path(__file__).parents[3] / "modelcheck"

TOPICS: Final = {
    "Explicit-state search": (
        "engines/sequential_bfs.py",
        "engines/native/search/bfs.py",
        "engines/native/kernel/entry_points.py",
        "engines/native/kernel/hash_table.py",
        "engines/native/kernel/successor_filter.py",
        "engines/native/search/array_store.py",
        "runner/dead_messages/",
        "engines/sharded/coordinator.py",
        "engines/sharded/node.py",
        "engines/sharded/visited/shard_set.py",
        "engines/sharded/visited/sorted_sets.py",
        "engines/sharded/visited/shard.py",
        "engines/native/codegen/lowering/choice_pruning.py",
        "engines/native/codegen/values/array_runtime.py",
        "engines/native/llvm/builder.py",
        "passes/attribute_writes.py",
        "engines/native/codegen/lowering/destinations.py",
        "passes/single_assignments.py",
        "engines/native/codegen/lowering/statements.py",
        "engines/native/codegen/lowering/memoisation.py",
        "engines/native/jit/tiered_compilation.py",
        "engines/native/capacities/widening.py",
        "engines/native/search/resumption.py",
        "commands/check/growth_probe.py",
        "commands/check/profile/",
        "engines/random_walk.py",
        "engines/python/paths/model.py",
        "engines/python/paths/keys.py",
        "engines/hunt/jobs.py",
        "engines/native/kernel/hunt.py",
        "engines/python/refinement.py",
        "engines/native/codegen/refinement.py",
        "tla/refinement.py",
    ),
    "Symmetry reduction": (
        "lang/sorts.py",
        "engines/symmetry_group.py",
        "engines/native/symmetry/canonical_labelling.py",
        "engines/native/symmetry/column_sort.py",
        "passes/shift_normalisation.py",
        "traces/shifted_traces.py",
        "passes/parameter_tracking.py",
    ),
    "Concurrent objects": (
        "guarantees/calls.py",
        "lang/sequential.py",
        "compiler/lowering/calls/sequential.py",
    ),
    "Conformance": (
        "conformance/search/depth_first.py",
        "conformance/search/cuts.py",
        "conformance/trail/",
        "conformance/classify/broadcast.py",
        "conformance/classify/judge.py",
        "conformance/reading/ordering.py",
        "engines/python/parameter_values.py",
        "conformance/blame/diagnosis.py",
        "testing/driving/sequences.py",
    ),
    "Liveness": (
        "liveness/automata/buchi.py",
        "crosscheck/fair_cycles.py",
        "liveness/automata/scc.py",
        "liveness/native/scc.py",
        "liveness/native/pipeline.py",
        "liveness/automata/emptiness.py",
        "liveness/early_detection.py",
        "liveness/stuck_states.py",
        "liveness/acyclic/path_check.py",
        "liveness/checker.py",
        "passes/liveness_to_safety.py",
        "engines/native/codegen/monitor.py",
        "liveness/acyclic/topological_sort.py",
        "liveness/quotient/graph.py",
        "liveness/quotient/product.py",
        "liveness/quotient/kernel.py",
        "semantics/ltl.py",
        "liveness/recovery.py",
        "runner/drivers/native_recovery.py",
    ),
    "Vacuity and counterexamples": (
        "passes/temporal_analysis.py",
        "passes/coverage_instrumentation.py",
        "engines/native/codegen/coverage_probes.py",
        "loader/syntax/line_probes.py",
        "runner/dead_code/",
        "proofs/prove/cross_check/branch_probes.py",
        "engines/native/abi/branches.py",
        "engines/python/tier/branches.py",
        "crosscheck/sampling.py",
        "engines/python/hidden_deadlock.py",
        "engines/shortest_trace.py",
        "traces/why/delta_debugging.py",
        "traces/why/avoidability.py",
        "report/diagrams/data_flow.py",
        "commands/mutate/operators.py",
    ),
    "Symbolic model checking": (
        "proofs/bmc/safety.py",
        "proofs/bmc/liveness.py",
        "proofs/one_size/induction/k_induction.py",
        "proofs/every_size/solving/induction.py",
        "proofs/one_size/induction/decision_diagram.py",
        "proofs/prove/side_conditions/bounds_houdini.py",
        "proofs/one_size/encoding/transition_system.py",
        "proofs/one_size/induction/virtual_substitution.py",
        "proofs/find/spacer/spacer.py",
        "proofs/find/spacer/preprocessing.py",
        "proofs/find/ic3/uniform_search.py",
        "proofs/find/ic3/lifting.py",
        "proofs/find/ic3/samples.py",
        "proofs/find/ic3/separation.py",
        "proofs/find/ic3/existentials.py",
        "proofs/every_size/proof_form/loop_splitting.py",
        "proofs/every_size/liveness/rule.py",
        "proofs/every_size/liveness/ranking_search.py",
        "proofs/every_size/solving/model_finding.py",
        "proofs/every_size/solving/native_instantiation.py",
        "proofs/every_size/solving/bounded_sorts.py",
        "proofs/every_size/solving/integer_window.py",
        "proofs/find/clause_search/houdini.py",
        "proofs/find/clause_search/separation.py",
        "proofs/find/clause_search/walks.py",
        "proofs/find/clause_search/circuit.py",
        "proofs/find/clause_search/handles.py",
        "proofs/find/lists/templates.py",
        "proofs/every_size/encoding/cardinality.py",
        "proofs/every_size/solving/venn_regions.py",
        "proofs/every_size/solving/counting_tactic.py",
        "proofs/every_size/solving/counting_solver.py",
    ),
    "Compiler": (
        "loader/syntax/processes/control_flow.py",
        "loader/syntax/processes/members.py",
        "compiler/references/must_alias.py",
        "compiler/references/substitution.py",
        "compiler/references/propagation.py",
        "compiler/pipeline.py",
        "compiler/lowering/variable_inference.py",
        "compiler/lowering/error_recovery.py",
        "compiler/lowering/core/unions.py",
        "compiler/lowering/expressions/tuple_unions.py",
        "compiler/lowering/calls/closures.py",
        "compiler/references/key_propagation.py",
        "compiler/references/key_lists.py",
        "compiler/references/identity.py",
        "compiler/checks/alias_analysis.py",
        "ir/writes.py",
        "compiler/loop_fusion.py",
        "compiler/rewrites/order_refinement.py",
        "compiler/rewrites/default_reads.py",
        "compiler/rewrites/association_lists.py",
        "compiler/lowering/calls/library_definitions.py",
        "compiler/checks/shift_invariance.py",
        "passes/fallible_searches.py",
        "compiler/search_sites.py",
        "loader/syntax/canonical_iteration.py",
        "tier_runtime/searches.py",
        "compiler/checks/ghost_taint.py",
        "passes/field_promotion.py",
        "passes/range_analysis.py",
        "passes/normalisation/symbolic_execution.py",
        "ir/printer/document.py",
    ),
}
"""The modules and packages that implement a named algorithm or data structure."""

LABELS: Final = ("Algorithm:", "Source:")
"""The paragraphs of a header that the index repeats, besides the first."""

_INTRODUCTION: Final = """\
# Index of algorithms

`pytest tests/docs/test_algorithms.py --update-golden` generates this page from the headers of the
modules. Each entry is a header's first line, with its paragraphs that start with "Algorithm:" or
"Source:". Paths are relative to `modelcheck/`.
"""


def header_paragraphs(name: str) -> list[str]:
    """Return the docstring of a module or package, with each paragraph on one line."""
    path = SOURCE / (f"{name}__init__.py" if name.endswith("/") else name)
    return [" ".join(paragraph.split()) for paragraph in module_docstring(path).split("\n\n")]


def _entry(name: str) -> str:
    summary, *rest = header_paragraphs(name)
    labelled = [paragraph for label in LABELS for paragraph in rest if paragraph.startswith(label)]
    return f"- `{name}`: {' '.join([summary, *labelled])}\n"


def render_algorithms_page() -> str:
    sections = (f"## {topic}\n\n{''.join(map(_entry, names))}" for topic, names in TOPICS.items())
    return "\n".join([_INTRODUCTION, *sections])
