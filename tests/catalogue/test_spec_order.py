"""A spec of the library has one order: protocol, claims, covers, lemmas, variants.

Helpers may stand anywhere.  A released spec cannot be reordered: the digest in a store covers the
order of its invariants, covers and lemmas, and a certificate holds a hash of its file.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from pathlib import Path
from typing import Final

SPECS: Final = Path(__file__).parents[2] / "specs"

PROTOCOL, CLAIM, COVER, LEMMA = range(4)
PARTS: Final = {
    **dict.fromkeys(("init", "action", "process", "fair"), PROTOCOL),
    **dict.fromkeys(("assume", "constraint", "final"), PROTOCOL),
    **dict.fromkeys(("invariant", "step_invariant", "temporal", "recoverable", "refines"), CLAIM),
    "cover": COVER,
}

RELEASED_IN_ANOTHER_ORDER: Final = {
    "all_n/bracha",
    "all_n/lock_service",
    "all_n/majority_vote",
    "all_n/paxos_votes",
    "all_n/ring_election",
    "all_n/srikanth_toueg",
    "byzantine_generals_signed",
    "chandy_lamport",
    "chang_roberts",
    "consensus_vote",
    "election_voter",
    "flooding_multicast",
    "g_counter",
    "g_set",
    "gossip",
    "lazy_reliable_broadcast",
    "leader_total_order",
    "leases",
    "monotone_reliable_broadcast",
    "outbox",
    "paxos",
    "perfect_failure_detector",
    "perfect_links",
    "raft",
    "srikanth_toueg_broadcast",
    "two_phase_commit",
    "two_phase_set",
    "virtual_synchrony",
}
"""Add no new spec to this set."""


def parts_of_class(cls: ast.ClassDef) -> Iterator[int]:
    for member in cls.body:
        if isinstance(member, ast.AnnAssign):
            yield PROTOCOL
        elif isinstance(member, ast.FunctionDef):
            for decorator in map(ast.unparse, member.decorator_list):
                if "lemma=True" in decorator:
                    yield LEMMA
                elif (name := decorator.partition("(")[0]) in PARTS:
                    yield PARTS[name]


def is_variant(cls: ast.ClassDef) -> bool:
    return any(ast.unparse(decorator).startswith("variant(") for decorator in cls.decorator_list)


def is_in_order(path: Path) -> bool:
    """Return whether each class is in order, and no class with claims follows a variant."""
    follows_variant = False
    for node in ast.parse(path.read_bytes()).body:
        if isinstance(node, ast.ClassDef):
            parts = list(parts_of_class(node))
            has_claims = any(part != PROTOCOL for part in parts)
            if parts != sorted(parts) or (follows_variant and has_claims and not is_variant(node)):
                return False
            follows_variant = follows_variant or is_variant(node)
    return True


def test_only_the_listed_specs_have_another_order():
    unordered = (path for path in SPECS.rglob("*.py") if not is_in_order(path))
    names = {path.relative_to(SPECS).with_suffix("").as_posix() for path in unordered}
    assert names == RELEASED_IN_ANOTHER_ORDER
