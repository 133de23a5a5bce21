"""What a rewrite of a spec must preserve."""

from __future__ import annotations

from pathlib import Path

from modelcheck.engines.options import Options
from modelcheck.results.verdict import Limits, Violated
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.source.diagnostic import ModelcheckError

NO_REWRITE = "no equivalent rewrite is known"


def behaviour(path: Path) -> tuple[dict[str, str], int] | None:
    """Return the verdicts and the number of states within three steps.

    Return `None` if the spec is rejected or raises an exception, which a help may correct.
    """
    try:
        program = prepare_single_spec(str(path), ()).program
        result = explore(program, Options(Limits(depth=3), keep_going=True), None)
    except ModelcheckError:
        return None
    verdicts = {each.name: type(each.verdict).__name__ for each in result.properties}
    return (
        None
        if verdicts.get("evaluation") == Violated.__name__
        else (verdicts, result.statistics.distinct)
    )
