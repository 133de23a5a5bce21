"""Check that the claims a manifest lists under `proved` are still inductive."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.gate.job import Job
from modelcheck.manifests.errors import UnmetExpectation
from modelcheck.source.diagnostic import ConfigError, Diagnostic
from modelcheck.source.quoting import shell_quote

_PROOF_TIMEOUT_S: Final = 60.0
"""How long a proof with its lemmas may take on a machine that does much else."""


def failed_proofs(job: Job, spec: PreparedSpec) -> Iterator[Diagnostic]:
    """Give a finding for each claim that is not inductive with the lemmas of the spec of a job."""
    names = job.expected.proved
    if not names:
        return
    for_all = job.expected.for_all
    every = f" for every {', '.join(for_all)}" if for_all else ""
    what, found = f"no induction over one step proves it{every}", frozenset[str]()
    try:
        from modelcheck.commands.proofs.manifest_proofs import reprove_claims  # z3 is slow to load

        found = reprove_claims(spec, names, _PROOF_TIMEOUT_S, for_all)
    except ImportError:
        what = "z3, which would prove it, cannot be used here"
    except ConfigError as error:
        yield from error.diagnostics
        return
    model = "" if job.model == "default" else f" --model {job.model}"
    model += f" --for-all {','.join(for_all)}" if for_all else ""
    for name in names:
        if name not in found:
            place = job.expected.place("proved", name)
            look = f"mc prove {shell_quote(job.spec)}{model} --k 1 --property {name}"
            yield UnmetExpectation("proved", name, what, look, span=place)
