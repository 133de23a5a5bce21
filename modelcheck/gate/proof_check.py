"""Prove again the claims that a manifest lists under `proved`, and report those that fail.

With `proved = ["safe"]` and `forAll = ["Node"]`, `safe` must be *1-inductive* for any number of
nodes: true initially, and preserved by each step, given the spec's lemmas.  A claim passes only if
the prover returns it as proved.  If a limit stops the prover, the claim is undecided.  In any other
case it fails, even if that is only because z3 is missing.  But `--write` drops only a proof that
the prover has rejected: without z3, or after a failed cross-check, it stops.

Tests: `tests/cli/gate/test_gate.py` and `tests/verdicts/test_declared_sizes.py`.
"""

from __future__ import annotations

from dataclasses import replace
from typing import NamedTuple

from modelcheck.gate.job import Job
from modelcheck.ir.module import Module
from modelcheck.manifests.errors import IncompleteCheck, UnmetExpectation
from modelcheck.proofs.prove.errors import ContradictedProofError
from modelcheck.report.phrases import unchecked_axioms_text
from modelcheck.results.verdict import Limits, Reason
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.quoting import shell_quote


class ProofCheck(NamedTuple):
    """The result for one job of the gate.  All claims are proved if there are no diagnostics."""

    diagnostics: tuple[Diagnostic, ...]
    cutoff: Reason | None = None
    """The limit that left a claim undecided, if any."""
    notes: tuple[str, ...] = ()
    stops_write: bool = False
    """Whether `--write` must keep the manifest, as the prover gave no answer that can be used."""


def check_proofs(job: Job, spec: PreparedSpec, limits: Limits) -> ProofCheck:
    """Prove the job's `proved` claims, with the whole time limit."""
    names, for_all = job.expected.proved, job.expected.for_all
    try:
        from modelcheck.commands.prove.inference import propose_lemmas
        from modelcheck.proofs.prove.stored.manifest_proofs import reprove  # z3 is slow to load

        result = reprove(spec, names, limits.seconds, for_all, job.cross_check, propose_lemmas)
    except ImportError as error:
        why = f"z3 is not available to prove it ({error})"
        return _nothing_proved(job, why, "install `z3-solver`")
    except ContradictedProofError as error:
        why = f"the cross-check of its proof failed: {error}"
        return _nothing_proved(job, why, f"for details, run `{_prove_command(job, *names)}`")
    except (ConfigError, SpecError) as error:
        span = job.expected.key_span("forAll")
        located = (x if x.span.line else replace(x, span=span) for x in error.diagnostics)
        return ProofCheck(tuple(located))

    notes: list[str] = []
    if result.error_note:
        notes.append(f"in `{job.spec}`, {result.error_note}")
    if result.proved and result.unchecked_axioms:
        axioms = unchecked_axioms_text(result.unchecked_axioms)
        notes.append(f"in the proof of `{job.spec}`, {axioms}")
    # A claim that is inductive only with an unproved bound comes with its own explanation.
    explanations = dict(result.void)
    diagnostics: list[Diagnostic] = []
    for name in names:
        if name in result.undecided:
            diagnostics.append(_undecided(job, name, result.undecided[name]))
        elif name not in result.proved:
            why = explanations.get(name, _failure_text(name, spec.loaded.module, for_all))
            diagnostics.append(_unproved(job, name, why))
    cutoff = next(iter(result.undecided.values()), None)
    return ProofCheck(tuple(diagnostics), cutoff, tuple(notes))


def _failure_text(name: str, module: Module, for_all: tuple[str, ...]) -> str:
    every = f" for every {', '.join(for_all)}" if for_all else ""
    if any(claim.name == name for claim in module.temporal):  # Induction alone cannot prove these.
        return f"it is not proved{every}" if for_all else "it is not proved without `forAll`"
    return f"it is not 1-inductive{every}"


def _nothing_proved(job: Job, why: str, hint: str) -> ProofCheck:
    if job.is_for_writing:
        error = IncompleteCheck(job.spec, why, hint, span=job.expected.key_span("proved"))
        return ProofCheck((error,), Reason.UNKNOWN, stops_write=True)
    return ProofCheck(tuple(_unproved(job, name, why) for name in job.expected.proved))


def _unproved(job: Job, name: str, why: str) -> UnmetExpectation:
    span = job.expected.key_span("proved", name)
    return UnmetExpectation("proved", name, why, _prove_command(job, name), span=span)


def _undecided(job: Job, name: str, reason: Reason) -> IncompleteCheck:
    why = f"reason {reason.value}, in the proof of `{name}`"
    command = _prove_command(job, name)
    hint = "raise `--time`" if reason is Reason.TIME else f"for details, run `{command}`"
    return IncompleteCheck(job.spec, why, hint, span=job.expected.key_span("proved", name))


def _prove_command(job: Job, *names: str) -> str:
    for_all = job.expected.for_all
    model = "" if job.model == "default" else f" --model {job.model}"
    sizes = f" --for-all {','.join(for_all)}" if for_all else ""
    selected = " --property ".join(names)
    return f"mc prove {shell_quote(job.spec)}{model}{sizes} --k 1 --property {selected}"
