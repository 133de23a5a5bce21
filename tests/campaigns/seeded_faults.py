"""Measure the cross-check by fault seeding: `seeded_faults.py [--path PATH] [NAME ...]`.

Each fault changes one line in a copy of the package. With `--cross-check off` it must change the
result of a check, without ending in an internal error or a rejection. It is caught if the same
check with the default budget reports a disagreement or a refutation, and the correct package
reports neither. The output is a Markdown table, followed by tallies for small and large models. A
model is small if the correct package generates at most 200 transitions without symmetry reduction.

The exit code is 1 if a fault cannot be judged, if fewer than nine in ten of `TRANSLATION_FAULTS`
are caught, or if one of `SEARCH_FAULTS` is missed on a small model or has no small model.

With `--path`, each spec gains a claim that moves it to that path. A fault may be without effect
there, so the exit code is 1 only after a false alarm, or a miss on a small model.

A fault stays in the table when it is missed. If its line is rewritten, seed the same mistake in the
new line.

Not generated: anything at random. The faults are written by hand, each with a spec that exposes it,
and are seeded one at a time.
"""

from __future__ import annotations

import argparse
import ast
import json
import os
import shlex
import shutil
import subprocess
import sys
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final, NamedTuple

ROOT: Final = Path(__file__).parents[2]
PACKAGE: Final = ROOT / "modelcheck"
FIRST_TRY: Final = "tests/catalogue/specs/first_try"
README_ONLY: Final = f"{FIRST_TRY}/readme_only"
SPECS: Final = "tests/crosscheck/specs"

SMALL_TRANSITIONS: Final = 200
STORE: Final = "STORE"
"""In a command, it stands for a new folder, so that no run resumes another."""
REQUIRED_SHARE: Final = Fraction(27, 30)
TIMEOUT_S: Final = 600
REJECTION: Final = 150
NO_VERDICT: Final = frozenset({2, REJECTION, 255})
"""The exit codes of a usage error, a rejected spec and an internal error."""
COUNTS: Final = ("distinct", "generated", "depth")
CAUGHT: Final = "caught"
MISSED: Final = "missed"
REJECTED: Final = "rejected first"
SMALL: Final = "small"
LARGE: Final = "large"
SYMBOLIC: Final = "symbolic"

PATH_CLAIMS: Final = {
    "presumed": 'f"n{self.path_mark}" != "none"',
    "accelerated": "list({self.path_mark, 7})[0] >= 0",
    "python": "complex(self.path_mark) == 0",
}
"""For each path, a true claim that moves a compiled spec there."""
NATIVE_ONLY: Final = ("compiler/", "engines/native/", "engines/sharded/", "liveness/native/")
PATH_LIMIT: Final = "--max-states 200000 --memory 4G"
"""Without symmetry reduction, some of the models are too large.  With a memory limit, even a small
model is searched by its accelerator, and not by a trial on the Python tier."""


@dataclass(frozen=True)
class Fault:
    """The replacement of `old`, a part of one line of `file`, by `new`.

    `file` is relative to the package. `command` has the arguments of `mc`, with the spec relative
    to the repository. `effect` says how the fault changes the states or steps, and is only for one
    that leaves the verdicts and the counts as they are. With `larger`, the command is run on two
    models: once with the options in `smaller`, and once with those in `larger`. A fault
    `is_rejected` if another self-check stops the run before the cross-check; it is not caught.
    """

    name: str
    area: str
    file: str
    old: str
    new: str
    command: str
    effect: str = ""
    smaller: str = ""
    larger: str = ""
    is_rejected: bool = False

    @property
    def commands(self) -> list[str]:
        models = (self.smaller, self.larger) if self.larger else (self.smaller,)
        return [f"{self.command} {options}" for options in models]


TRANSLATION_FAULTS: Final[tuple[Fault, ...]] = (
    Fault(
        "pop-takes-first",
        "lowering",
        "compiler/lowering/primitives/lists.py",
        "integer(-1, scope.span(node))",
        "integer(0, scope.span(node))",
        f"check {README_ONLY}/saga_orders.py",
    ),
    Fault(
        "deque-drops-newest",
        "lowering",
        "compiler/lowering/primitives/lists.py",
        "return keep_last(extended, type_)",
        "return keep_first(extended, type_)",
        f"check {FIRST_TRY}/alternating_bit.py",
    ),
    Fault(
        "at-least-is-strict",
        "lowering",
        "compiler/lowering/expressions/operators.py",
        "ast.GtE: ex.Relation.GE,",
        "ast.GtE: ex.Relation.GT,",
        f"check {README_ONLY}/paxos_tuples.py",
    ),
    Fault(
        "update-keeps-old-values",
        "lowering",
        "compiler/lowering/primitives/dicts.py",
        "Merge(receiver, other,",
        "Merge(other, receiver,",
        f"check {README_ONLY}/consumer_group.py",
    ),
    Fault(
        "while-runs-once",
        "lowering",
        "compiler/lowering/statements/while_loops.py",
        "[exit_test, *node.body]",
        "[exit_test, *node.body, ast.Break()]",
        f"check {FIRST_TRY}/sequencer.py --property total_order",
    ),
    Fault(
        "match-guard-dropped",
        "lowering",
        "compiler/lowering/statements/pattern_matching.py",
        "for part in (condition, guard) if",
        "for part in (condition,) if",
        f"check {README_ONLY}/raft_votes.py --property deadlock",
    ),
    Fault(
        "shift-ignores-period",
        "lowering",
        "passes/shift_normalisation.py",
        "_store(shift, multiple)",
        "_store(shift, least)",
        "check specs/tendermint.py --property agreement",
    ),
    Fault(
        "last-option-skipped",
        "code generation",
        "engines/native/codegen/binding_loops.py",
        '("<", digit, radix)',
        '("<", builder.add(digit, one), radix)',
        "check specs/broadcast_layers.py",
    ),
    Fault(
        "last-argument-skipped",
        "code generation",
        "engines/native/codegen/binding_loops.py",
        "checked_cardinality(first.type))",
        "checked_cardinality(first.type) - 1)",
        "check specs/g_counter.py",
    ),
    Fault(
        "subsets-of-least-size",
        "code generation",
        "engines/native/codegen/lowering/loops.py",
        "restrict_size(min_size, max_size)",
        "restrict_size(min_size, min_size)",
        "check specs/virtual_synchrony.py",
    ),
    Fault(
        "symmetric-difference-is-union",
        "code generation",
        "engines/native/codegen/lowering/collection_ops.py",
        "builder.xor(first, second)",
        "builder.or_(first, second)",
        f"check {README_ONLY}/consumer_group.py",
    ),
    Fault(
        "tuple-order-ignores-prefix",
        "code generation",
        "engines/native/codegen/lowering/scalar_ops.py",
        "builder.or_(less, builder.and_(same, less_here))",
        "builder.or_(less, less_here)",
        f"check {README_ONLY}/timer_scheduler.py",
    ),
    Fault(
        "subset-is-proper",
        "code generation",
        "engines/native/codegen/lowering/scalar_ops.py",
        "return inside",
        'return builder.and_(inside, builder.icmp_unsigned("!=", a, b))',
        f"check {FIRST_TRY}/quorum_register.py --property deadlock",
    ),
    Fault(
        "bag-sum-is-maximum",
        "code generation",
        "engines/native/codegen/lowering/collection_ops.py",
        "count = builder.add(a, b)",
        "count = builder.select(less, b, a)",
        f"check {README_ONLY}/payment_retries.py --property nothing_from_nowhere",
    ),
    Fault(
        "ordered-sort-permuted",
        "symmetry",
        "engines/symmetry_group.py",
        "(*declared, *used)) if sort.symmetric)",
        "(*declared, *used)))",
        "check specs/isis.py --property deadlock",
    ),
    Fault(
        "exchange-copies-column",
        "symmetry",
        "engines/native/symmetry/column_sort.py",
        "self.builder.select(ordered, b, a)",
        "self.builder.select(ordered, b, b)",
        "check specs/two_phase_commit.py --property tc_consistent",
    ),
    Fault(
        "stored-element-not-renamed",
        "symmetry",
        "engines/native/symmetry/state_permutation.py",
        "target, self._load_image(rank, type_), bit_width",
        "target, rank, bit_width",
        "check specs/leases.py --property deadlock",
    ),
    Fault(
        "sorting-network-too-short",
        "symmetry",
        "engines/native/symmetry/column_sort.py",
        "while part < size:",
        "while 2 * part < size:",
        "check specs/two_phase_commit.py",
    ),
    Fault(
        "memo-misses-last-read",
        "Python tier",
        "engines/python/tier/memo/bindings.py",
        "dict.fromkeys(reads)",
        "dict.fromkeys([*reads][:-1])",
        f"check {README_ONLY}/distance_vector.py --property deadlock",
        is_rejected=True,  # The tier repeats a sample of its runs without the cache.
    ),
    Fault(
        "offer-key-is-size",
        "Python tier",
        "engines/python/tier/choices.py",
        "key = (hint, *nodes)",
        "key = (hint, len(nodes))",
        f"check {README_ONLY}/distance_vector.py --property deadlock",
    ),
    Fault(
        "list-thawed-in-node-order",
        "Python tier",
        "engines/python/tier/state/heap.py",
        "cls(map(self.immutable.__getitem__, children)).copy",
        "cls(map(self.immutable.__getitem__, sorted(children))).copy",
        f"check {README_ONLY}/tcp_handshake.py --property no_half_open",
    ),
    Fault(
        "last-action-skipped",
        "Python tier",
        "engines/python/tier/expansion.py",
        "if not actions[action.index].timeout]",
        "if not actions[action.index].timeout][:-1]",
        f"check {README_ONLY}/mesi_cache.py",
    ),
    Fault(
        "node-key-misses-first-child",
        "Python tier",
        "engines/python/tier/state/heap.py",
        "node = self._by_content.get(tuple(key))",
        (  # only for a `defaultdict`: in every collection, the check is rejected first
            "node = self._by_content.get(tuple(key)) if cls is not defaultdict else "
            "self._by_content.setdefault((0, *key[1:2], *key[3:]), "
            "self.intern(self._shapes[cls], key[2:], mask))"
        ),
        f"check {FIRST_TRY}/rough/swim.py --property deadlock",
    ),
    Fault(
        "first-argument-skipped",
        "Python tier",
        "engines/python/tier/memo/bindings.py",
        "map(id, offer.objects))]",
        "map(id, offer.objects[1:]))]",
        f"check {FIRST_TRY}/rough/swim.py --property deadlock",
    ),
    Fault(
        "first-change-not-framed",
        "encoders",
        "proofs/one_size/encoding/transition_system.py",
        "for test, _ in changes))",
        "for test, _ in changes[1:]))",
        "bmc specs/chang_roberts.py --max-depth 6",
    ),
    Fault(
        "domain-negated",
        "encoders",
        "proofs/one_size/encoding/encoder.py",
        "self.algebra.contains(container, value)",
        "neg(self.algebra.contains(container, value))",
        "prove specs/fifo_broadcast.py",
        "steps take only arguments outside their domains",
    ),
    Fault(
        "branches-swapped",
        "encoders",
        "proofs/every_size/encoding/values.py",
        "if_true(x), if_false(x)",
        "if_false(x), if_true(x)",
        "prove specs/lazy_reliable_broadcast.py --for-all Process,F",
    ),
    Fault(
        "unequal-is-equal",
        "encoders",
        "proofs/every_size/encoding/comparisons.py",
        "return neg(signature.equal(left, right))",
        "return signature.equal(left, right)",
        "prove specs/gossip.py --for-all Process",
        "a process gossips only to itself",
    ),
    Fault(
        "full-set-negated",
        "encoders",
        "proofs/every_size/encoding/cardinality.py",
        "return is_full",
        "return smt.neg(is_full)",
        "prove specs/two_phase_commit.py --for-all ResourceManager",
    ),
    Fault(
        "order-reversed",
        "encoders",
        "proofs/every_size/encoding/signature.py",
        "sort()))(mine, theirs)",
        "sort()))(theirs, mine)",
        "prove specs/all_n/ring_election.py --for-all Process,Number",
        "guards compare numbers the other way round",
    ),
)

SEARCH_FAULTS: Final[tuple[Fault, ...]] = (
    Fault(
        "unsorted-states-ignored",
        "liveness",
        "liveness/acyclic/topological_sort.py",
        "head.get().equals(search[SearchField.STORED_COUNT])",
        "head.get().equals(tail.get())",
        "check specs/perfect_links.py::WeaklyFairLink --property reliable_delivery --engine native",
        larger="-p Message=7",
    ),
    Fault(
        "two-state-scc-is-trivial",
        "liveness",
        "liveness/automata/scc.py",
        "if len(scc) > 1:",
        "if len(scc) > 2:",
        f"check {SPECS}/job_retries.py::OneFlakyJob --property finishes --engine python",
        larger="-p Job=6",
    ),
    Fault(
        "recovery-edges-not-reversed",
        "liveness",
        "liveness/native/recovery.py",
        '"add_edge", context, state, target, action',
        '"add_edge", context, target, state, action',
        f"check {SPECS}/job_retries.py --property can_run --engine native",
        larger="-p Job=5",
    ),
    Fault(
        "always-enabled-is-union",
        "fairness",
        "liveness/native/scc.py",
        "always.get() & enabled",
        "always.get() | enabled",
        f"check {SPECS}/job_retries.py --property finishes --engine native",
        smaller="-p Job=3",
        larger="-p Job=5",
    ),
    Fault(
        "unfair-scc-not-decomposed",
        "fairness",
        "liveness/automata/emptiness.py",
        "worklist += nontrivial_sccs(remaining, product.successors)",
        "continue",
        f"check {SPECS}/job_retries.py::Postponing --property finishes --engine python",
        larger="-p Job=4",
    ),
    Fault(
        "unfair-labels-ignored",
        "fairness",
        "loader/syntax/processes/members.py",
        "if self._fair and label not in self._unfair else",
        "if self._fair else",
        f"check {SPECS}/batch_upload.py --property is_served",
        larger="-p Client=2",
    ),
    Fault(
        "self-loop-by-first-word",
        "successor filter",
        "engines/native/kernel/successor_filter.py",
        "code, words, store.offset(parent * words), state",
        "code, 1, store.offset(parent * words), state",
        f"check {SPECS}/wide_accounts.py --engine native",
        larger="-p Account=6",
    ),
    Fault(
        "stale-hash-of-representative",
        "successor filter",
        "engines/native/kernel/successor_filter.py",
        "hashes[position] = hash_table.hash_state(self._code, self._words, state)",
        "pass",
        "check specs/perfect_links.py --property no_duplication --engine native",
        larger="-p Message=7",
    ),
    Fault(
        "step-to-visited-state-dropped",
        "successor filter",
        "engines/native/kernel/successor_filter.py",
        "condition | (bits[position] & unseen).differs(0)",
        "condition",
        f"check {SPECS}/stock_levels.py --property only_falls --engine native",
        larger="-p Shelf=5",
    ),
    Fault(
        "newest-entry-not-matched",
        "visited set",
        "engines/native/kernel/hash_table.py",
        "occupied = (code.u64(1) << count) - 1",
        "occupied = ((code.u64(1) << count) - 1) >> 1",
        f"check {SPECS}/wide_accounts.py --engine native",
        larger="-p Account=6",
    ),
    Fault(
        "oldest-run-not-subtracted",
        "visited set",
        "engines/sharded/visited/shard.py",
        "reversed(self._visited)",
        "self._visited[:0:-1]",
        f"check {SPECS}/wide_accounts.py --store {STORE}",
        larger="-p Account=6",
    ),
    Fault(
        "excluded-step-marks-visited",
        "visited set",
        "engines/sequential_bfs.py",
        "self._excluded_by_step.add(state)",
        "self._excluded.add(state)",
        f"check {SPECS}/stock_levels.py::SellingInOrder --property never_sold_out"
        " --within in_order --engine python",
        larger="-p Shelf=5",
    ),
    Fault(
        "helper-return-ends-process",
        "process pass",
        "loader/syntax/processes/control_flow.py",
        "{ast.Return: lambda: follow}",
        "{ast.Return: lambda: self.end}",
        f"check {SPECS}/batch_upload.py --property within_quota",
        larger="-p Client=2",
    ),
    Fault(
        "continue-is-break",
        "process pass",
        "loader/syntax/processes/control_flow.py",
        "ast.Continue: lambda: again}",
        "ast.Continue: lambda: follow}",
        f"check {SPECS}/batch_upload.py --property within_quota",
        larger="-p Client=2",
    ),
    Fault(
        "range-loop-ends-early",
        "process pass",
        "loader/syntax/processes/loops.py",
        '"# < $1"',
        '"# + 1 < $1"',
        f"check {SPECS}/batch_upload.py --property within_quota",
        larger="-p Client=2",
    ),
)
"""These were chosen without knowledge of how the cross-check samples."""

FAULTS: Final = (*TRANSLATION_FAULTS, *SEARCH_FAULTS)


@dataclass(frozen=True)
class Run:
    """The exit code and the JSON report of `mc`; the report is empty if there is none."""

    exit_code: int
    report: dict[str, Any]

    @property
    def has_verdict(self) -> bool:
        return bool(self.report) and self.exit_code not in NO_VERDICT

    @property
    def alarm(self) -> str | None:
        """The key under which the cross-check reports a difference, if it does."""
        cross_check = self.report.get("cross_check") or {}
        return next((key for key in ("disagreement", "refuted") if cross_check.get(key)), None)

    @property
    def result(self) -> tuple[object, ...]:
        """The exit code, the counts and the verdict of each claim."""
        verdicts = [each.get("verdict") for each in self.report.get("properties", ())]
        return self.exit_code, *map(self.report.get, COUNTS), *verdicts

    def __str__(self) -> str:
        counts = "/".join(str(self.report[key]) for key in COUNTS if self.report.get(key))
        return ", ".join(filter(None, (f"exit {self.exit_code}", counts)))


def run_mc(folder: Path, command: str, *options: str) -> Run:
    """Run `mc` from the copy of the package in `folder`, which has its own compilation cache."""
    environment = os.environ | {"PYTHONPATH": str(folder), "MODELCHECK_CACHE": str(folder / "jit")}
    environment.pop("PYTHONDONTWRITEBYTECODE", None)
    with TemporaryDirectory() as scratch:
        arguments = [f"{scratch}/store" if word == STORE else word for word in shlex.split(command)]
        # Without -P, the checkout in the working directory would shadow the copy.
        process = subprocess.run(
            [sys.executable, "-P", "-m", "modelcheck", *arguments, "--json", *options],
            cwd=ROOT,
            env=environment,
            stdout=subprocess.PIPE,
            timeout=TIMEOUT_S,
            check=False,
        )
    return Run(process.returncode, json.loads(process.stdout or "{}"))


def on_path(text: str, path: str) -> str:
    """Return a spec's text with the claim of `path` in each direct subclass of `Spec`."""
    members = ast.parse(
        f"path_mark: int = 0\n@invariant\ndef is_on_path(self): return {PATH_CLAIMS[path]}"
    )
    tree = ast.parse(text)
    specs = [
        node
        for node in tree.body
        if isinstance(node, ast.ClassDef) and "Spec" in map(ast.unparse, node.bases)
    ]
    for spec in specs:
        spec.body += members.body
    tree.body.insert(tree.body.index(specs[0]), ast.parse("from modelcheck import invariant"))
    return ast.unparse(tree)


def moved_faults(faults: list[Fault], path: str, scratch: Path) -> Iterator[Fault]:
    """Yield the faults in code that `path` may run, each with a copy of its spec on that path."""
    for fault in faults:
        command, target, *options = fault.command.replace(" --engine native", "").split()
        needs_python = fault.area == "Python tier" or "--engine python" in fault.command
        is_unused = fault.file.startswith(NATIVE_ONLY) if path == "python" else needs_python
        if command != "check" or is_unused or (fault.area == "symmetry" and path != "presumed"):
            continue
        file, separator, name = target.partition("::")
        copy = scratch / "specs" / fault.name / Path(file).name
        shutil.copytree((ROOT / file).parent, copy.parent)
        copy.write_text(on_path(copy.read_text(encoding="utf-8"), path), encoding="utf-8")
        moved = shlex.join([command, f"{copy}{separator}{name}", *options])
        yield replace(fault, command=f"{moved} {PATH_LIMIT}")


def model_size(correct: Path, command: str) -> str:
    """Return `SMALL` or `LARGE` for the whole model of a check, and `SYMBOLIC` for a proof."""
    if not command.startswith("check "):
        return SYMBOLIC
    limit = str(SMALL_TRANSITIONS + 1)  # each state is generated, so more of them mean large
    options = "--symmetry", "off", "--keep-going", "--cross-check", "off", "--max-states", limit
    generated = run_mc(correct, command, *options).report.get("generated", 0)
    return SMALL if generated <= SMALL_TRANSITIONS else LARGE


def seed(edits: Iterable[Sequence[str]], correct: Path, folder: Path) -> None:
    """Put a faulty package in `folder`, linking to the other files and bytecode in `correct`.

    An edit has a file of the package, a text in it, and its replacement.
    Raises: `ValueError` unless each text occurs exactly once.
    """
    shutil.copytree(correct / PACKAGE.name, folder / PACKAGE.name, copy_function=os.link)
    for file, old, new in edits:
        path = folder / PACKAGE.name / file
        before, after = path.read_text(encoding="utf-8").split(old)
        for link in (path, *path.parent.glob(f"__pycache__/{path.stem}.*")):
            link.unlink()
        path.write_text(before + new + after, encoding="utf-8")


def judge(fault: Fault, expected: Run, unchecked: Run, checked: Run) -> str:
    """Return `CAUGHT`, `MISSED`, `REJECTED`, or the reason why the fault cannot be judged."""
    if expected.alarm:
        return "false alarm"
    if fault.is_rejected and expected.has_verdict and unchecked.exit_code == REJECTION:
        return REJECTED
    if not (expected.has_verdict and unchecked.has_verdict):
        return "without a verdict"
    if unchecked.result == expected.result and not fault.effect:
        return "without effect"
    return CAUGHT if checked.alarm else MISSED


def write_row(*cells: object) -> None:
    sys.stdout.write(f"| {' | '.join(map(str, cells))} |\n")
    sys.stdout.flush()


class Trial(NamedTuple):
    """The outcome of one command of a fault."""

    fault: Fault
    size: str
    outcome: str


def measure(faults: list[Fault], scratch: Path) -> list[Trial]:
    """Print a row for each command of each fault, and return the outcomes."""
    results = ("correct", "faulty", "with the cross-check", "outcome")
    header = ("fault", "area", "spec", "model", *results)
    write_row(*header)
    write_row(*("---" for _ in header))
    correct = scratch / "correct"
    shutil.copytree(PACKAGE, correct / PACKAGE.name)
    trials: list[Trial] = []
    for fault in faults:
        folder = scratch / fault.name
        for command in fault.commands:
            expected, size = run_mc(correct, command), model_size(correct, command)
            if not folder.exists():  # after a correct run, to share its bytecode
                seed([(fault.file, fault.old, fault.new)], correct, folder)
            unchecked = run_mc(folder, command, "--cross-check", "off")
            checked = run_mc(folder, command)
            outcome = judge(fault, expected, unchecked, checked)
            trials.append(Trial(fault, size, outcome))
            spec = shlex.split(command)[1].removeprefix(f"{FIRST_TRY}/")
            spec = spec.removeprefix(f"{scratch}/specs/{fault.name}/")
            faulty = f"{unchecked}; {fault.effect}" if fault.effect else unchecked
            found = f"exit {checked.exit_code}, {checked.alarm or 'no alarm'}"
            write_row(fault.name, fault.area, f"`{spec}`", size, expected, faulty, found, outcome)
    return trials


def write_tallies(group: str, trials: list[Trial]) -> None:
    for size in (SMALL, LARGE, SYMBOLIC):
        if tally := Counter(trial.outcome for trial in trials if trial.size == size):
            summary = ", ".join(f"{count} {what}" for what, count in sorted(tally.items()))
            faults = f"{tally.total()} {group} {'fault' if tally.total() == 1 else 'faults'}"
            sys.stdout.write(f"- Of {faults} on {size} models: {summary}.\n")


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(description="Count the seeded faults that are caught.")
    parser.add_argument("names", nargs="*", metavar="NAME", help="faults to seed (default: all)")
    parser.add_argument("--path", choices=PATH_CLAIMS, help="default: the path of each spec")
    options = parser.parse_args(arguments)
    names = options.names
    if unknown := sorted(set(names) - {each.name for each in FAULTS}):
        parser.error(f"no such fault: {', '.join(unknown)}")
    faults = [each for each in FAULTS if not names or each.name in names]
    with TemporaryDirectory() as scratch:
        if options.path:
            faults = [*moved_faults(faults, options.path, Path(scratch))]
        trials = measure(faults, Path(scratch))
    if options.path:
        sys.stdout.write("\n")
        write_tallies("seeded", trials)
        return int(any(x.outcome == "false alarm" or x[1:] == (SMALL, MISSED) for x in trials))
    translation = [trial for trial in trials if trial.fault in TRANSLATION_FAULTS]
    search = [trial for trial in trials if trial.fault in SEARCH_FAULTS]
    sys.stdout.write(
        "\nA result such as `162/514/7` in the rows gives the distinct states, the generated states"
        " and the depth.\n\n"
    )
    write_tallies("translation", translation)
    write_tallies("search", search)
    is_judged = all(trial.outcome in {CAUGHT, MISSED, REJECTED} for trial in trials)
    caught = sum(trial.outcome == CAUGHT for trial in translation)
    are_small_caught = all(Trial(trial.fault, SMALL, CAUGHT) in search for trial in search)
    return (
        0 if is_judged and are_small_caught and caught >= REQUIRED_SHARE * len(translation) else 1
    )


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
