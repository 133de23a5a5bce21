"""Find the attributes that a violated claim may read, by profiling one evaluation of it.

The result is every name in the code that runs, so it reaches into the properties and methods of a
library whose source no report has. It is a superset: it includes the branches that are not taken,
and does not say of which object an attribute is read.
"""

from __future__ import annotations

from types import CodeType, FrameType

from modelcheck.engines.python.loaded_spec import Program
from modelcheck.ir.claims import ClaimKind
from modelcheck.results.verdict import PropertyResult, Violated
from modelcheck.traces.debugger_setup import DebugCall, prepare_claim


def names_read(program: Program, result: PropertyResult, violated: Violated) -> frozenset[str]:
    """Return the names in the code of the claims that are false, or raise, after the trace.

    For a deadlock, these are the `@final` methods. The result is empty if a step has failed, or
    if the code may read an attribute without naming it.
    Cost: replays the trace once for each claim.
    """
    if violated.trace.steps[-1].error is not None:
        return frozenset()
    claims = [
        claim
        for claim in program.module.claims
        if claim.name in {result.name, violated.raising_claim}
        or (claim.kind is ClaimKind.FINAL and result.kind is ClaimKind.DEADLOCK)
    ]
    codes: set[CodeType] = set()
    names: set[str] = set()

    def record(frame: FrameType, event: str, argument: object) -> None:
        if frame.f_code is not DebugCall.run_quietly.__code__:
            codes.add(frame.f_code)
        is_checker = str(frame.f_globals.get("__name__")).startswith("modelcheck.")
        if event == "c_call" and argument in (getattr, vars) and not is_checker:
            names.add("__dict__")

    for claim in claims:
        call = prepare_claim(program, violated.trace, claim.name, violated.binding)
        if isinstance(call, DebugCall):
            call.run_quietly(record)
    for code in codes:  # A constant may be the argument of `attrgetter`.
        names.update(code.co_names, (name for name in code.co_consts if isinstance(name, str)))
    return frozenset() if "__dict__" in names else frozenset(names)
