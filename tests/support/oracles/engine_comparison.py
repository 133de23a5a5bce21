"""A made-up spec in both engines: everything that the two say of it is compared."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final
from unittest.mock import patch

from fuzz.source.specs import MadeUp

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.cpython.program import Program
from modelcheck.explicit.engines.native import explore_with_sparse_sets
from modelcheck.explicit.engines.reference import Options, explore
from modelcheck.explicit.jit.compiler import OptLevel
from modelcheck.explicit.limits import LimitMonitor
from modelcheck.explicit.search.initial_states import BAD_START, JIT_THRESHOLD
from modelcheck.semantics.results.verdict import Inconclusive, Limits, Reason, Result, Violated
from modelcheck.source.diagnostic import SpecError
from support.engines import means, natively, program_of

STATES_EACH: Final = 40
"""How many states of a made-up spec are visited, at most; of every third one fewer."""
STATES_OF_RUNS: Final = 400


def options_of(number: int) -> Options:
    """Give how the spec with this number is searched."""
    states = STATES_EACH if number % 3 else 1 + number // 3 % STATES_EACH
    return Options(Limits(states=states), keep_going=number % 2 == 0)


def compare_runs(made: MadeUp, folder: Path, number: int) -> Counter[str]:
    """Compare the engines on a spec with claims about whole runs, as `compare` does.

    They are mostly decided where all states are known, so more of these are visited.
    """
    options = options_of(number)
    return compare(made, folder, number, replace(options, limits=Limits(states=STATES_OF_RUNS)))


def compare(
    made: MadeUp, folder: Path, number: int, options: Options | None = None
) -> Counter[str]:
    """Compare the engines on a made-up spec; count what became of it, and what was compared.

    Raises: `AssertionError`, with the text of the spec, where the two differ.
    """
    path = folder / "made_up.py"
    path.write_text(made.text, encoding="utf-8")
    try:
        program = program_of(path, made.name)
    except SpecError:
        return Counter(["refused"])
    options = options or options_of(number)
    care = OptLevel.FULL if number // 2 % 8 == 0 else OptLevel.QUICK  # which takes half the time
    few = JIT_THRESHOLD if number % 4 else 0  # without a few, `@init` is compiled
    try:
        with patch("modelcheck.explicit.search.initial_states.JIT_THRESHOLD", few):
            found = natively(program, options, workers=1 + number % 5 % 2, cares=(care,))
    except Unsupported as unsupported:
        return Counter(["without a start" if unsupported.why == BAD_START else "left"])
    expected = explore(program, options)
    assert found == expected, f"{made.text}\n\ncompiled: {found}\n\nclass: {expected}"
    return Counter(["alike"]) + answers(expected)


def compare_sparse(made: MadeUp, folder: Path, number: int) -> Counter[str]:
    """Compare the engines as `compare` does; compiled code keeps sets as lists of their members.

    Of every other spec, only of those that may have some members.
    """
    most = (0, 2, 1, 4)[number % 4]
    sparse = "modelcheck.explicit.codegen.sparse_set.MAX_COLLECTION_BITS"
    with patch(f"{__name__}.natively", _sparsely), patch(sparse, most):
        return compare(made, folder, number)


def _sparsely(
    program: Program, options: Options, workers: int, cares: Sequence[OptLevel]
) -> Result:
    native = means(workers, is_symmetric=False, care=cares[0])
    found = explore_with_sparse_sets(program, options, native, LimitMonitor(options.limits, None))
    if found is None:
        raise Unsupported(program.module)
    return replace(found, engine="python", note=None)


def answers(result: Result) -> Counter[str]:
    """Count what a result says that another could say differently."""
    verdicts = [each.verdict for each in result.properties]
    return Counter(
        {
            "states": result.figures.distinct,
            "steps": result.figures.generated,
            "verdicts": sum(not isinstance(each, Inconclusive) for each in verdicts),
            "runs to a violation": sum(isinstance(each, Violated) for each in verdicts),
            "runs to a cover": sum(each.witness is not None for each in result.covers),
            "cut by --max-states": int(result.stopped is Reason.STATES),
        }
    )
