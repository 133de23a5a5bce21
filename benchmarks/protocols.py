"""The table of protocols in README.md: what each promises, how many states, from what it is proved.

python benchmarks/protocols.py --write          times what is new or proved otherwise, and writes it
python benchmarks/protocols.py --write --all    times every proof again

What is proved stands in the manifests, and `mc gate` proves it again; here it is timed.  Where a
manifest has no proof, one is searched for.  Seconds are of the processor, from reading the spec on.
"""

from __future__ import annotations

import argparse
import re
import sys
import time
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Final

from modelcheck.commands.common.loader import Target
from modelcheck.commands.proofs.manifest_proofs import reprove_claims
from modelcheck.commands.proofs.prove import prove_all
from modelcheck.commands.proofs.request import ProveRequest
from modelcheck.frontend.loader.loader import load_spec_file
from modelcheck.frontend.pipeline import lower
from modelcheck.ir.module import Module
from modelcheck.manifests.discovery import find_specs
from modelcheck.manifests.manifest import Expectation
from modelcheck.manifests.parser import DEFAULT_MODEL, get_model, manifest_path, read_manifest
from modelcheck.report.descriptions import first_paragraph
from modelcheck.report.results.outcome import Outcome
from modelcheck.semantics.results.verdict import Holds

ROOT: Final = Path(__file__).parents[1]
README: Final = ROOT / "README.md"
SPECS: Final = ROOT / "specs"
GROUPS: Final = {
    "links, failure detection": ("perfect_links", "perfect_failure_detector"),
    "reliable broadcast": (
        "best_effort_broadcast",
        "eager_reliable_broadcast",
        "lazy_reliable_broadcast",
        "uniform_reliable_broadcast",
        "monotone_reliable_broadcast",
        "flooding_multicast",
        "gossip",
    ),
    "order": (
        "fifo_broadcast",
        "causal_broadcast",
        "sequencer_total_order",
        "leader_total_order",
        "isis",
    ),
    "replicated data": ("g_counter", "g_set", "two_phase_set", "election_voter"),
    "agreement": ("consensus_vote", "two_phase_commit", "paxos", "raft"),
    "agreement with traitors": (
        "byzantine_generals_oral",
        "byzantine_generals_signed",
        "srikanth_toueg_broadcast",
        "bracha_broadcast",
    ),
    "election, membership": ("chang_roberts", "virtual_synchrony"),
    "services, caches": ("leases", "outbox", "german"),
    "global states": ("chandy_lamport",),
}
"""What the protocols are about; those of `specs/all_n` are the last ones."""
EVERY_SIZE: Final = "written for proofs of every size"

_HEAD: Final = "| of | protocol | what it promises | states | proved |\n|---|---|---|---|---|\n"
_ROW: Final = re.compile(r"\| \[`([\w/]+)`\]\([^)]*\) \|[^|]*\|[^|]*\| ([^|]*) \|\n")
_SECONDS: Final = re.compile(r"[\d.]+ s$")
_MOST: Final = 600.0
_SEARCHED: Final = 120.0
"""How many seconds a proof has, and a search for lemmas."""


def ordered() -> Iterator[tuple[str, str]]:
    """Give each group with each spec in it that has a manifest, by its way from `specs/`.

    Raises: `KeyError` where a spec is in no group.
    """
    declared = [path for path in find_specs(SPECS) if manifest_path(path).exists()]
    found = {path.relative_to(SPECS).with_suffix("").as_posix() for path in declared}
    for group, names in GROUPS.items():
        for name in names:
            found.remove(name)
            yield group, name
    for name in sorted(found):
        if not name.startswith("all_n/"):
            message = f"{name} is in no group of {Path(__file__).name}"
            raise KeyError(message)
        yield EVERY_SIZE, name


def kept(text: str) -> dict[str, str]:
    """Give what depends on time in a table that is there, of what is proved as it says."""
    cells, timed = dict(_ROW.findall(text)), known(text)
    found: dict[str, str] = {}
    for _, name in ordered():
        path = SPECS / f"{name}.py"
        expected = get_model(read_manifest(path), DEFAULT_MODEL).expected
        if name in cells and cells[name] == f"{_proof(module_of(path), expected)}{timed[name]}":
            found[name] = timed[name]
    return found


def module_of(path: Path) -> Module:
    """Read the spec of a file."""
    file = load_spec_file(path, {})
    return lower(file, file.main().name).module


def table(timed: Mapping[str, str], read: Callable[[Path], Module] = module_of) -> str:
    """Give the table; `timed` has for each spec what depends on time: see `measured`."""
    text, last = _HEAD, ""
    for group, name in ordered():
        path = SPECS / f"{name}.py"
        module = read(path)
        expected = get_model(read_manifest(path), DEFAULT_MODEL).expected
        says, page = first_paragraph(module.doc), f"docs/protocols/{path.stem}.md"
        cells = [
            "" if group == last else group,
            f"[`{name}`]({page})",
            says,
            f"{expected.distinct:,}",
            f"{_proof(module, expected)}{timed[name]}",
        ]
        text, last = f"{text}| {' | '.join(cells)} |\n", group
    return text


def _proof(module: Module, expected: Expectation) -> str:
    """Say what the manifest says of a proof, up to its seconds."""
    if not expected.proved:
        return ""
    claims = [each for each in module.claims if each.kind.has_counterexamples and not each.lemma]
    missing = [each.name for each in claims if each.name not in expected.proved]
    lemmas = sum(each.lemma for each in module.claims)
    sizes = f"for every {', '.join(expected.for_all)}: " if expected.for_all else ""
    part = f"{len(claims) - len(missing)} of {len(claims)} claims, " if missing else ""
    return f"{sizes}{part}{lemmas} {'lemma' if lemmas == 1 else 'lemmas'}, "


def known(text: str) -> dict[str, str]:
    """Give what depends on time in a table that is there."""
    cells = dict(_ROW.findall(text))
    return {
        name: cell if "found" in cell or not (found := _SECONDS.search(cell)) else found[0]
        for name, cell in cells.items()
    }


def measured(name: str) -> str:
    """Prove a spec as its manifest says, or search for a proof; give what depends on time."""
    path = SPECS / f"{name}.py"
    expected = get_model(read_manifest(path), DEFAULT_MODEL).expected
    start = time.process_time()
    if expected.proved:
        names, for_all = expected.proved, expected.for_all
        if {*names} - reprove_claims(Target(path, None), (), names, _MOST, for_all):
            message = f"{name} is not proved, though its manifest says so"
            raise ValueError(message)
        return f"{time.process_time() - start:.1f} s"
    (outcome,) = prove_all(ProveRequest(str(path), seconds=_SEARCHED, find=True))
    if not isinstance(outcome, Outcome):
        raise outcome.error
    result = outcome.result
    if not all(isinstance(each.verdict, Holds) for each in result.properties):
        return "no"
    found = "1 lemma" if len(result.lemmas) == 1 else f"{len(result.lemmas)} lemmas"
    return f"{found} found, {time.process_time() - start:.1f} s"


def replaced(text: str, new: str) -> str:
    """Give the text of README.md with another table."""
    start = text.index(_HEAD)
    return text[:start] + new + text[text.index("\n\n", start) + 1 :]


def main() -> None:
    """Print the table, or write it."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--write", action="store_true", help="write it into README.md")
    parser.add_argument("--all", action="store_true", help="time every proof again")
    given = parser.parse_args()
    before = README.read_text(encoding="utf-8")
    timed = {} if given.all else kept(before)
    for _, name in ordered():
        if name not in timed:
            timed[name] = measured(name)
            sys.stderr.write(f"{name}: {timed[name]}\n")
    text = table(timed)
    if given.write:
        README.write_text(replaced(before, text), encoding="utf-8")
    else:
        sys.stdout.write(text)


if __name__ == "__main__":
    main()
