"""The states that runs of a spec reach, packed, by compiled code or by its class."""

from __future__ import annotations

from modelcheck.commands.engines import native_options, native_unavailable_reason
from modelcheck.commands.means import EngineOptions
from modelcheck.commands.opening import PreparedSpec
from modelcheck.semantics.population import PackedStates
from modelcheck.semantics.verdict import Limits


def collect_reachable_states(spec: PreparedSpec, limits: Limits) -> PackedStates:
    """Give the states that runs reach, within the limits."""
    if native_unavailable_reason() is None:
        from modelcheck.explicit.native.populating import native_reachable_states  # needs LLVM
        from modelcheck.explicit.native.unsupported import Unsupported

        try:
            return native_reachable_states(
                spec.program, limits, native_options(EngineOptions(is_symmetric=False))
            )
        except Unsupported:
            pass
    from modelcheck.explicit.native.visiting import reference_reachable_states

    return reference_reachable_states(spec.program, limits)
