"""`mc dump`: render a spec at a stage of the compiler."""

from __future__ import annotations

from modelcheck.ir.printer.modules import show_normal, show_typed
from modelcheck.runner.engine_selection import first_compiled_module, llvm_text
from modelcheck.runner.spec_loading import PreparedSpec


def render_stage(spec: PreparedSpec, stage: str) -> str:
    """Render `spec` at a compiler stage, importing only what that stage needs.

    Requires: the spec is compiled, and z3 can be imported for the stage "smt".
    """
    module = spec.loaded.module
    match stage:
        case "typed":
            return show_typed(module)
        case "layout":
            from modelcheck.engines.native.abi.state_layout import format_layout, state_layout

            return format_layout(state_layout(first_compiled_module(spec)))
        case "llvm":
            return llvm_text(spec)
        case "smt":
            from modelcheck.commands.bmc import smt_text
            from modelcheck.proofs.prove.preparation.relational_form import form_for_proof

            # As `mc prove` encodes it: a history's list of deliveries has no inductive bound.
            return smt_text(form_for_proof(spec, ()))
        case "tla":
            from modelcheck.tla.module import export_module

            return export_module(module).text
        case _:
            from modelcheck.passes.normal_form import normalise

            return show_normal(normalise(module))
