"""Run the cross-check on generated specs and on the library, on which it must find nothing."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from pathlib import Path
from random import Random

from fuzz.ltl_graphs import random_problem
from fuzz.processes import random_process_program
from fuzz.protocols import random_protocol
from fuzz.round_protocols import random_round_protocol
from fuzz.source.draw import RandomSource, seeded_randint
from fuzz.source.plain.specs import random_plain_spec
from fuzz.source.specs import random_spec
from fuzz.symmetric_liveness import symmetric_spec, terminating_spec

from modelcheck.compiler.python_tier.declare import declare
from modelcheck.engines.options import ALL_TRANSITIONS, Engine, EngineOptions, Options
from modelcheck.gate.job import Job
from modelcheck.ir.claims import ClaimKind
from modelcheck.results.verdict import Limits, Result
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.source.diagnostic import SpecError
from support.graph_specs import render_graph_spec

OPTIONS = Options(Limits(states=600), keep_going=True, picks_best_traces=False)


def generate(seed: int, number: int) -> str:
    """Return the source of a spec; the generators take turns."""
    rng = RandomSource(seeded_randint(seed, number), is_brief=number % 16 != 0)
    random = Random(seed * 1_000_003 + number)  # noqa: S311  # to be repeatable, not secret
    match number % 11:
        case 0 | 1 | 2:
            return random_spec(rng, with_symmetry=number % 11 == 1).text
        case 3:
            return random_protocol(rng).text
        case 4 | 5:
            return random_plain_spec(rng, with_extras=number // 22 % 2 == 1).text
        case 7 | 8:
            return (symmetric_spec if number % 11 == 7 else terminating_spec)(random, 4)
        case 9:
            return render_graph_spec(random_problem(rng))
        case 10:
            return random_process_program(rng).text
        case _:
            return random_round_protocol(seed * 1_000_003 + number).source()


def cross_check_generated(seed: int, number: int, folder: Path) -> Counter[str]:
    """Check one generated spec, every third on the Python tier, and tally what was compared.

    Raises: `AssertionError`, with the spec's source, if the cross-check finds something.
    """
    path, text = folder / "generated.py", generate(seed, number)
    path.write_text(text, encoding="utf-8")
    try:
        spec = prepare_single_spec(str(path), ())
        if number % 3 == 0 and not spec.loaded.reasons and "Monotonic" not in text:
            loaded = spec.loaded
            declared = declare(loaded.file, loaded.module.name, (), loaded.options)
            spec = replace(spec, loaded=declared)
        engine = Engine.AUTO if spec.loaded.module.has_bodies else Engine.PYTHON
        result = search_and_cross_check(spec, OPTIONS, EngineOptions(engine, workers=1))
    except SpecError:
        return Counter(["rejected"])
    return _tally(
        result, text, "compiled" if spec.loaded.module.has_bodies else "on the Python tier"
    )


def cross_check_completely(job: Job) -> Counter[str]:
    """Take every transition of a model of the library, and tally what was compared.

    Raises: `AssertionError` if the cross-check finds something, or misses a transition.
    """
    spec = prepare_single_spec(job.spec, job.parameters)
    options = replace(OPTIONS, limits=Limits())
    result = search_and_cross_check(
        spec, options, EngineOptions(workers=1, cross_check=ALL_TRANSITIONS)
    )
    tally = _tally(result, job.command, "completely")
    if result.is_search_finished and "evaluation" not in result.violated:
        assert result.cross_check.tour.is_complete, f"{job.command}: {result.cross_check.tour}"
    return tally


def _tally(result: Result, subject: str, how: str) -> Counter[str]:
    check = result.cross_check
    if check is None:
        return Counter(["nothing to compare"])
    assert check.disagreement is None, f"{subject}\n{check.disagreement}"
    assert check.refuted is None, f"{subject}\n{check.refuted} is violated"
    kinds = (ClaimKind.TEMPORAL, ClaimKind.RECOVERABLE)
    claims = sum(claim.kind in kinds for claim in result.properties)
    is_toured = check.tour is not None and check.tour.is_complete
    return Counter(
        {
            f"walked, {how}" if check.steps else "only replayed": 1,
            "with every transition": is_toured,
            "steps": check.steps,
            "stored states": check.stored_states,
            "states looked up": check.looked_up,
            "liveness claims decided again": len(check.liveness),
            "liveness claims of those models left out": (claims - len(check.liveness)) * is_toured,
            "traces": check.traces,
        }
    )
