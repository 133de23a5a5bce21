"""Text report for `mc prove --recheck`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.report.phrases import inconclusive_reason_text, steps_text
from modelcheck.report.terminal.layout import LabeledRows, RenderOptions
from modelcheck.report.terminal.style import Style

if TYPE_CHECKING:
    from modelcheck.semantics.results.certificate import Certificate
    from modelcheck.semantics.results.certificate_check import RecheckResult


def recheck_report(result: RecheckResult, options: RenderOptions, *, brief: bool = False) -> str:
    """Return the report, without a trailing newline; `brief` omits the rechecked claims."""
    rows, certificate = LabeledRows(options), result.certificate
    steps = {name: each.k for each in certificate.inductions for name in each.claims}
    for name in () if brief else result.claims:
        how = f"by induction over {steps_text(steps[name])}"
        rows.headline("rechecked", name, how, Style.GOOD)
    if result.undecided is not None:
        what = ", ".join(result.undecided.claims) or "everything"
        text = (
            f"{what}: {inconclusive_reason_text(result.undecided.reason)} "
            f"({result.undecided.solver_message})"
        )
        rows.add_wrapped("inconclusive", text, Style.OPEN)
    if certificate.not_proved:
        rows.add_wrapped("not in it", ", ".join(certificate.not_proved))
    rows.add_wrapped("model", f"{certificate.spec}, {_certificate_scope_text(certificate)}")
    rows.add_wrapped("sum", _summary_line(result))
    return rows.text()


def _certificate_scope_text(certificate: Certificate) -> str:
    parameters = " ".join(f"{name}={text}" for name, text in certificate.parameters)
    under = f"with {parameters}" if parameters else "as it stands"
    if not certificate.unknowns:
        return under
    names = ", ".join(certificate.unknowns)
    every = f"for every {names} of which the assumptions are true"
    return f"{under}, {every}" if parameters else every


def _summary_line(result: RecheckResult) -> str:
    claims = f"{len(result.claims)} {'claim' if len(result.claims) == 1 else 'claims'}"
    total = sum(len(each.obligations) for each in result.certificate.inductions)
    total += len(result.certificate.sizes)
    if result.undecided is None:
        return f"{claims}; each of {total} obligations is as the proof needs it"
    return f"{claims}; {result.answered} of {total} obligations are as the proof needs them"
