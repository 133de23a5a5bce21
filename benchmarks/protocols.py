"""Time the proofs of the library, or generate the manual's table of protocols.

python benchmarks/protocols.py [NAME ...]       print the CPU seconds of each proof, with loading
python benchmarks/protocols.py --write [NAME ...]

The manifests declare what is proved, and `mc gate` verifies it.  For a spec whose manifest declares
no proof, this script runs inference; with `--write`, only if the spec is new or named.
"""

from __future__ import annotations

import argparse
import re
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache, partial
from pathlib import Path
from statistics import median
from typing import Final

from modelcheck.commands.prove.command import prove_all
from modelcheck.ir.claims import ClaimKind
from modelcheck.manifests.discovery import discover
from modelcheck.manifests.manifest import Expectation, Manifest
from modelcheck.manifests.parameters import RawParameters
from modelcheck.manifests.parser import DEFAULT_MODEL, get_model, manifest_path, read_manifest
from modelcheck.proofs.every_size.parameters.model_sizes import ModelSizes
from modelcheck.proofs.every_size.parameters.symbolic_parameters import is_first_order
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION
from modelcheck.proofs.prove.assumptions.assumption_analysis import assumption_source
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.scope import declared_scope
from modelcheck.proofs.prove.stored.manifest_proofs import reprove
from modelcheck.report.phrases import first_paragraph, values_text
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Holds, Limits
from modelcheck.runner.spec_loading import PreparedSpec, prepare_single_spec

ROOT: Final = Path(__file__).parents[1]
PAGE: Final = ROOT / "docs" / "reference" / "protocols.md"
SPECS: Final = ROOT / "specs"
GROUPS: Final = {
    "links, failure detection": ("perfect_links", "perfect_failure_detector"),
    "reliable broadcast": (
        "best_effort_broadcast",
        "eager_reliable_broadcast",
        "eager_layer",
        "lazy_reliable_broadcast",
        "uniform_reliable_broadcast",
        "monotone_reliable_broadcast",
        "flooding_multicast",
        "gossip",
    ),
    "ordered broadcast": (
        "fifo_broadcast",
        "causal_broadcast",
        "sequencer_total_order",
        "leader_total_order",
        "isis",
        "broadcast_layers",
    ),
    "links to proofs for every size": (
        "fifo_refinement",
        "causal_refinement",
        "sequencer_refinement",
        "isis_refinement",
    ),
    "replicated data": ("g_counter", "g_set", "two_phase_set", "election_voter"),
    "consensus, commit": (
        "consensus_vote",
        "two_phase_commit",
        "paxos",
        "multi_paxos",
        "raft",
        "raft_messages",
    ),
    "Byzantine agreement": (
        "byzantine_generals_oral",
        "byzantine_generals_signed",
        "srikanth_toueg_broadcast",
        "bracha_broadcast",
        "bv_broadcast",
        "tendermint",
    ),
    "election, membership": ("chang_roberts", "virtual_synchrony", "group_membership"),
    "mutual exclusion": ("peterson", "condition_variable"),
    "services, caches": ("leases", "outbox", "idempotent_handler", "connection_pool", "german"),
    "snapshots": ("chandy_lamport",),
}
"""The specs by topic, in table order.  The specs of `specs/all_n` follow them."""
PARAMETERISED_GROUP: Final = "written for parameterised proofs"

_HEADER: Final = "| topic | protocol | guarantees | states | lemmas |\n|---|---|---|--:|---|\n"
_ROW: Final = re.compile(r"\| \[`([\w/]+)`\]\([^|]*\|[^|]*\|[^|]*\| ([^|]*) \|\n")
_INFERRED: Final = re.compile(r"\d+ lemmas? found|reachable set|none found|")
_ONE_SIZE: Final = "Proved at one size"
_EXPLORED: Final = "Explored"
_PROOF_TIMEOUT_S: Final = 600.0
_INFERENCE_TIMEOUT_S: Final = 120.0


def specs_by_group() -> Iterator[tuple[str, str]]:
    """Yield the group and the name, relative to `specs/`, of each spec that has a manifest.

    Raises: `KeyError` if a spec is in no group.
    """
    paths = [path for path in discover(SPECS).specs if manifest_path(path).exists()]
    remaining = {path.relative_to(SPECS).with_suffix("").as_posix() for path in paths}
    for group, names in GROUPS.items():
        for name in names:
            remaining.remove(name)
            yield group, name
    for name in sorted(remaining):
        if not name.startswith("all_n/"):
            message = f"{name} is in no group of {Path(__file__).name}"
            raise KeyError(message)
        yield PARAMETERISED_GROUP, name


def format_table(
    inferred: Mapping[str, str],
    prepare: Callable[[str, RawParameters], PreparedSpec] = prepare_single_spec,
) -> str:
    """Return the table as Markdown; `inferred` has the cells of specs that declare no proof."""
    text, previous_group = _HEADER, ""
    for group, name in specs_by_group():
        path = SPECS / f"{name}.py"
        load, manifest = cache(partial(prepare, str(path))), read_manifest(path)
        module = load(()).loaded.module
        expected = get_model(manifest, DEFAULT_MODEL).expected
        states = expected.distinct if expected.orbits is None else expected.orbits
        lemmas = sum(claim.lemma for claim in module.claims)
        cells = [
            "" if group == previous_group else group,
            f"[`{name}`](../../specs/{name}.py)<br>{first_paragraph(module.doc)}",
            describe_guarantees(load, manifest),
            f"{states:,}",
            str(lemmas) if expected.proved else inferred[name],
        ]
        text, previous_group = f"{text}| {' | '.join(cells)} |\n", group
    return text


def describe_guarantees(load: Callable[[RawParameters], PreparedSpec], manifest: Manifest) -> str:
    """Return the claims other than lemmas, each under the strongest result that a model expects."""
    module = load(()).loaded.module
    by_generality = sorted(manifest.models, key=lambda model: -len(model.expected.for_all))
    results = [(model, True, model.expected.proved) for model in by_generality]
    results += [(model, False, model.expected.holds or ()) for model in manifest.models]
    lemmas = {claim.name for claim in module.claims if claim.lemma}
    unlisted = {name: kind for name, kind in module.claim_kinds().items() if name not in lemmas}
    groups: dict[str, list[str]] = {}
    for model, is_proof, names in results:
        if claims := [name for name in unlisted if name in names]:
            label = _describe_result(load(model.parameters), model.expected, is_proof=is_proof)
            for name in claims:
                mark = "◇" if unlisted.pop(name) is ClaimKind.TEMPORAL else ""
                groups.setdefault(label, []).append(f"{mark}`{name.removeprefix('history.')}`")
    return "<br>".join(f"{label}: {', '.join(claims)}" for label, claims in groups.items())


def _describe_result(spec: PreparedSpec, expected: Expectation, *, is_proof: bool) -> str:
    """Return the method of a result, and its scope as in the `model` row of a report."""
    module = spec.loaded.module
    for_all = ModelSizes(spec).close(expected.for_all) if is_proof else ()
    method = _ONE_SIZE if is_proof else _EXPLORED
    if for_all:
        method = f"Proved for every {', '.join(for_all)}"
    assumptions = module.claims_of_kind(ClaimKind.ASSUME)
    constraints = () if is_proof else module.claims_of_kind(ClaimKind.CONSTRAINT)
    parts = {
        "fixed": [values_text((pair,)) for pair in declared_scope(spec, for_all).fixed],
        "assuming": [assumption_source(spec, claim.name) for claim in assumptions],
        "within": [claim.name for claim in constraints],
    }
    scope = [f"{word} `{'`, `'.join(items)}`" for word, items in parts.items() if items]
    if is_first_order(module, for_all) and EVALUATION not in expected.proved:
        scope.append("without `evaluation`")
    return f"**{method}** ({'; '.join(scope)})" if scope else f"**{method}**"


def parse_inferred(page: str) -> dict[str, str]:
    """Return the `lemmas` cells of the table in `page` that are results of inference."""
    return {name: cell for name, cell in _ROW.findall(page) if _INFERRED.fullmatch(cell)}


def _default_expectation(name: str) -> Expectation:
    return get_model(read_manifest(SPECS / f"{name}.py"), DEFAULT_MODEL).expected


def prove(name: str) -> str:
    """Run the proof of the default model, or inference if it declares none, and describe it."""
    path, expected = SPECS / f"{name}.py", _default_expectation(name)
    if expected.proved:
        names, for_all = expected.proved, expected.for_all
        spec = prepare_single_spec(str(path), ())
        if {*names} - reprove(spec, names, _PROOF_TIMEOUT_S, for_all).proved:
            message = f"{name} is not proved, though its manifest says so"
            raise ValueError(message)
        return f"for every {', '.join(for_all)}" if for_all else "from its lemmas"
    if name.endswith("_refinement"):  # its claims are those of the spec that it extends
        return ""
    (outcome,) = prove_all(
        ProveRequest(str(path), limits=Limits(seconds=_INFERENCE_TIMEOUT_S), find=True)
    )
    if not isinstance(outcome, Outcome):
        raise outcome.error
    result = outcome.result
    if not all(isinstance(each.verdict, Holds) for each in result.properties):
        return "none found"
    if any(proof.reachable_set for proof in result.proofs):
        return "reachable set"
    lemmas = "1 lemma" if len(result.lemmas) == 1 else f"{len(result.lemmas)} lemmas"
    return f"{lemmas} found"


def replace_table(text: str, table: str) -> str:
    """Return the page `text` with its table replaced."""
    start = text.index(_HEADER)
    return text[:start] + table + text[text.index("\n\n", start) + 1 :]


def summarise(proofs: Sequence[str], times_s: Sequence[float]) -> str:
    """Return the counts of the results of `prove`, and their times, in prose."""

    def count(pattern: str) -> int:
        return sum(bool(re.search(pattern, proof)) for proof in proofs)

    return (
        f"Of {len(proofs)} specs, {count('for every')} are proved for every size. At one size,"
        f" {count('its lemmas')} are proved from their lemmas, {count('lemmas? found')} from"
        f" inferred ones, and {count('reachable set')} from the reachable set."
        f" No proof is found for {count('none found')}. The median time is"
        f" {median(times_s):.1f} s, and the longest {max(times_s):.1f} s."
    )


def main() -> None:
    """Print the times, or write the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="such as all_n/bracha")
    parser.add_argument("--write", action="store_true", help="update the manual's table")
    args = parser.parse_args()
    names = [name for _, name in specs_by_group()]
    if args.write:
        page = PAGE.read_text(encoding="utf-8")
        inferred = parse_inferred(page)
        for name in names:
            if (name in args.names or name not in inferred) and not _default_expectation(
                name
            ).proved:
                inferred[name] = prove(name)
        PAGE.write_text(replace_table(page, format_table(inferred)), encoding="utf-8")
        return
    print("| spec | proved | CPU s |\n|---|---|--:|")
    proofs, times_s = list[str](), list[float]()
    for name in args.names or names:
        start = time.process_time()
        if proof := prove(name):
            proofs.append(proof)
            times_s.append(time.process_time() - start)
            print(f"| `{name}` | {proof} | {times_s[-1]:.1f} |", flush=True)
    if proofs:
        print(f"\n{summarise(proofs, times_s)}")


if __name__ == "__main__":
    main()
