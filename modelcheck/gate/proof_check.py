"""Check that the claims a manifest lists under `proved` are still inductive."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from importlib import import_module
from typing import Final

from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.commands.proofs.errors import ContradictedProofError
from modelcheck.frontend.tiers import require_compiled
from modelcheck.gate.job import Job
from modelcheck.manifests.errors import UnmetExpectation
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.quoting import shell_quote

_PROOF_TIMEOUT_S: Final = 60.0
"""Time limit for a proof and its lemmas; generous, for loaded machines."""


def preload_prover() -> None:
    """Import z3 and the proof engines once, so that forked children need not."""
    with suppress(ImportError):  # `failed_proofs` reports it
        import_module("modelcheck.commands.proofs.manifest_proofs")


def failed_proofs(job: Job, spec: PreparedSpec) -> Iterator[Diagnostic]:
    """Yield a diagnostic for each `proved` claim that is not inductive given the spec's lemmas."""
    names = job.expected.proved
    if not names:
        return
    for_all = job.expected.for_all
    every = f" for every {', '.join(for_all)}" if for_all else ""
    problem, proved = f"it is not 1-inductive{every}", frozenset[str]()
    try:
        from modelcheck.commands.proofs.manifest_proofs import reprove_claims  # z3 is slow to load

        require_compiled(spec.loaded, "`proved` in the manifest")
        proved = reprove_claims(spec, names, _PROOF_TIMEOUT_S, for_all, job.cross_check)
    except ImportError:
        problem = "z3 is not available to prove it"
    except ContradictedProofError as error:
        problem = f"the cross-check of its proof failed: {error}"
    except (ConfigError, SpecError) as error:
        yield from error.diagnostics
        return
    model = "" if job.model == "default" else f" --model {job.model}"
    model += f" --for-all {','.join(for_all)}" if for_all else ""
    for name in names:
        if name not in proved:
            span = job.expected.key_span("proved", name)
            command = f"mc prove {shell_quote(job.spec)}{model} --k 1 --property {name}"
            yield UnmetExpectation("proved", name, problem, command, span=span)
