"""Assemble the LLVM module of the liveness kernel.

    i64 @link(i64* search, i64* ctx, i64 from, i64 until)     build the edges
    i64 @label(i64* search, i64* ctx, i64 from, i64 until)    label the positions
    i64 @survey(i64* search, i64* ctx, i64 from, i64 until)   summarise the labels
    i64 @enter(i64* ctx, i64 state, i64 buchi, i64 parent)    add a product node
    i64 @roam(i64* search, i64* ctx)                          build the product by BFS
    i64 @predecessor(i64* search, i64* ctx, i64 target)       find the end of a bad prefix
    i64 @approach(i64* search, i64* ctx, i64 from, i64 until) count the faults on shortest stems
    i64 @begin(i64* ctx)                                      reset the SCC decomposition
    i64 @end(i64* search, i64* ctx, i64 from)                 find a node that may stutter
    i64 @split(i64* search, i64* ctx, i64 subgraph, i64 from, i64 until)
    i64 @weigh(i64* search, i64* ctx, i64 from, i64 until)
    i64 @strike(i64* search, i64* ctx, i64 from, i64 until, i64 sets)

The last three find the SCCs, classify them, and remove the nodes that enable a strong constraint.
`search` is the context of the safety search, and `ctx` is indexed by `LivenessField`.  The spec
supplies `expand` and the following predicates, which return one bit per proposition or fairness
constraint, and set bit 63 to bail out:

    i64 @still(i64* ctx, i64* state)          the propositions at an initial or stuttering position
    i64 @moved(i64* ctx, i64* before, i64* after)
                                              the propositions after a step
    i64 @taken(i64* ctx, i64* before, i64* after)
                                              the active constraints that a step takes
    i64 @rouses(i64* state)                   the fair actions that are enabled
    i64 @stirred(i64* before, i64* after)     the `@fair` methods that are true of a step
"""

from __future__ import annotations

from modelcheck.explicit.abi.kernel_structs import ACTION_ID_BITS
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.dsl import declare_function
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.kernel.hash_table import define_find
from modelcheck.explicit.liveness.native.lasso_stems import define_stem_faults
from modelcheck.explicit.liveness.native.product import (
    define_add_node,
    define_find_terminal_node,
    define_predecessor,
    define_product_bfs,
    define_reset_sccs,
)
from modelcheck.explicit.liveness.native.scc import (
    define_classify_sccs,
    define_remove_enabled_nodes,
    define_tarjan,
)
from modelcheck.explicit.liveness.native.state_graph import (
    define_build_edges,
    define_check_bailout,
    define_enabled_actions,
    define_enabled_sets,
    define_label,
    define_label_summary,
)


def liveness_module(words: int, id_format: StateIdFormat) -> LLVMObject:
    """Return the kernel for states of `words` words; the spec's functions are declared."""
    module = llvm.Module("lassos")
    declare_function(module, "expand", (64, 64, ACTION_ID_BITS, 0))
    declare_function(module, "still", (64, 64))
    declare_function(module, "moved", (64, 64, 64))
    declare_function(module, "taken", (64, 64, 64))
    declare_function(module, "rouses", (64,))
    declare_function(module, "stirred", (64, 64))
    define_find(module, words, id_format)
    define_check_bailout(module)
    define_build_edges(module, words, id_format)
    define_label(module, words, id_format)
    define_enabled_sets(module, words, id_format)
    define_enabled_actions(module, words, id_format)
    define_label_summary(module)
    define_add_node(module)
    define_product_bfs(module, id_format)
    define_predecessor(module, id_format)
    define_find_terminal_node(module)
    define_stem_faults(module, words, id_format)
    define_reset_sccs(module)
    define_tarjan(module, id_format)
    define_classify_sccs(module, words, id_format)
    define_remove_enabled_nodes(module)
    return module
