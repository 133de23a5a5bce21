"""Assemble the LLVM module of the liveness kernel.

    i64 @link(i64* places, i64* web, i64 from, i64 until)     the ways between states
    i64 @label(i64* places, i64* web, i64 from, i64 until)    what is true at each moment
    i64 @survey(i64* places, i64* web, i64 from, i64 until)   what is true of any of them
    i64 @enter(i64* web, i64 state, i64 owed, i64 parent)     a node in which runs begin
    i64 @roam(i64* places, i64* web)                          all nodes
    i64 @predecessor(i64* places, i64* web, i64 target)       the end of a bad prefix
    i64 @approach(i64* places, i64* web, i64 from, i64 until) the faults on shortest ways
    i64 @begin(i64* web)                                      before parts are looked for
    i64 @end(i64* places, i64* web, i64 from)                 one in which a run may end
    i64 @split(i64* places, i64* web, i64 zone, i64 from, i64 until)
    i64 @weigh(i64* places, i64* web, i64 from, i64 until)
    i64 @strike(i64* places, i64* web, i64 from, i64 until, i64 sets)

The last three find the parts in which runs can go round for ever, and what these have.  `places`
are those of the search whose states are looked at, `web` has the places of `fields.Web`.  A spec
has `expand`, and these, which give a bit for each condition or fair set, and bit 63 where that is
left to the class:

    i64 @still(i64* web, i64* state)          the conditions where no step led to a state
    i64 @moved(i64* web, i64* before, i64* after)
                                              the conditions after a step
    i64 @taken(i64* web, i64* before, i64* after)
                                              the fair sets of the web that a step is in
    i64 @rouses(i64* state)                   the fair actions of which a step begins in a state
    i64 @stirred(i64* before, i64* after)     the `@fair` methods that are true of a step
"""

from __future__ import annotations

from modelcheck.explicit.abi.search_context import ACTION
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.dsl import declare
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.kernel.hash_table import define_find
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
from modelcheck.explicit.liveness.native.stems import define_stem_faults


def liveness_module(words: int, indexes: StateIdFormat) -> LLVMObject:
    """Give these functions for states of so many words, without what they call."""
    module = llvm.Module("lassos")
    declare(module, "expand", (64, 64, ACTION, 0))
    declare(module, "still", (64, 64))
    declare(module, "moved", (64, 64, 64))
    declare(module, "taken", (64, 64, 64))
    declare(module, "rouses", (64,))
    declare(module, "stirred", (64, 64))
    define_find(module, words, indexes)
    define_check_bailout(module)
    define_build_edges(module, words, indexes)
    define_label(module, words, indexes)
    define_enabled_sets(module, words, indexes)
    define_enabled_actions(module, words, indexes)
    define_label_summary(module)
    define_add_node(module)
    define_product_bfs(module, indexes)
    define_predecessor(module, indexes)
    define_find_terminal_node(module)
    define_stem_faults(module, words, indexes)
    define_reset_sccs(module)
    define_tarjan(module, indexes)
    define_classify_sccs(module, words, indexes)
    define_remove_enabled_nodes(module)
    return module
