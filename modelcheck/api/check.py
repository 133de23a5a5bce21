"""The public `check()` function: `mc check` for Python callers."""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Literal, TypeAlias, cast, get_args

from modelcheck.api import errors
from modelcheck.api.child_process import run_in_child
from modelcheck.api.spec_source import locate_source

if TYPE_CHECKING:
    from modelcheck.api.result import CheckResult
    from modelcheck.lang import Spec

Engine: TypeAlias = Literal["auto", "native", "python"]


def check(
    spec: type[Spec] | str | os.PathLike[str],
    *,
    parameters: Mapping[str, object] | None = None,
    model: str | None = None,
    claims: Iterable[str] = (),
    variant: str | None = None,
    keep_going: bool = False,
    within: Iterable[str] = (),
    regardless: bool = False,
    needs_fairness: bool = False,
    all_advice: bool = False,
    profile: bool = False,
    engine: Engine = "auto",
    symmetry: bool = True,
    drop_dead_messages: bool = False,
    workers: int | None = None,
    max_states: int | None = None,
    max_depth: int | None = None,
    time: float | None = None,
    memory: int | None = None,
    store: str | os.PathLike[str] | None = None,
    cluster: str | None = None,
    cross_check: int | Literal["all", "off"] | None = None,
    hunt: bool | None = None,
    seed: int = 0,
    restart: bool = False,
) -> CheckResult:
    """Check one spec exhaustively, in a child process, and return a `CheckResult`.

    `spec` is a class, `"path.py"` or `"path.py::Class"`. The other arguments match the options of
    `mc check` with the same name, which `mc check --help` explains, except for these:

    | argument | option of `mc check` |
    |---|---|
    | `parameters={"Order": 3}` | `-p Order=3` |
    | `claims=["total_order"]` | `--property total_order` |
    | `symmetry=False` | `--symmetry off` |
    | `hunt=True`, `hunt=False` | `--hunt`, `--no-hunt` |
    | `restart=True` | `--restart`, which is the default only on the command line |

    `time` is in seconds, and `memory` is in bytes. `variant` names a variant, or `"all"`, to check
    against its declared violations as well.

    A class is read from its file as that is now, and the whole file is executed again. A script
    that checks its own spec must therefore call `check` under `if __name__ == "__main__":`. A class
    may also come from a notebook, or from the REPL of Python 3.13 or newer. If something that it
    uses has since been redefined, `check` says which cell to rerun. A class that is defined in a
    function cannot be checked.

    Any threads may call `check` at once, and the spec cannot affect the caller. What the spec
    prints goes to standard error. Ctrl-C stops the check, and the child exits when the caller does.
    With `store`, Ctrl-C commits a checkpoint first, and the same call resumes from it.

    Raises: `CheckError` if there is no result, as for an invalid spec or an unknown name;
    `ValueError` for an invalid argument, or a class whose source is unavailable.
    """
    from modelcheck.engines import options  # slow to load, as are the next two
    from modelcheck.results.verdict import Limits
    from modelcheck.runner.request import CheckRequest, Presentation

    __tracebackhide__ = True  # pytest shows only the error in the spec.
    errors.validate_argument(
        "spec", spec, errors.has_type(spec, type, str, os.PathLike), "a spec class or a path"
    )
    errors.validate_flags(
        keep_going=keep_going,
        regardless=regardless,
        needs_fairness=needs_fairness,
        all_advice=all_advice,
        profile=profile,
        symmetry=symmetry,
        drop_dead_messages=drop_dead_messages,
        restart=restart,
    )
    errors.validate_argument("hunt", hunt, hunt is None or type(hunt) is bool, "a bool or None")
    errors.validate_argument("seed", seed, errors.has_type(seed, int), "an integer")
    errors.validate_count("workers", workers, 1)
    errors.validate_count("max_states", max_states, 1)
    errors.validate_count("max_depth", max_depth, 0)
    errors.validate_count("memory", memory, 1)
    is_count = errors.has_type(cross_check, int) and cast("int", cross_check) > 0
    expected = "'all', a positive number of steps, or 'off'"
    errors.validate_argument(
        "cross_check", cross_check, is_count or cross_check in (None, "all", "off"), expected
    )
    steps = 0 if cross_check == "off" else cross_check
    errors.validate_time(time)
    errors.validate_argument(
        "engine", engine, engine in get_args(Engine), "'auto', 'native' or 'python'"
    )
    errors.validate_argument("model", model, model is None or errors.has_type(model, str), "a name")
    errors.validate_argument(
        "variant", variant, variant is None or errors.has_type(variant, str), "a name"
    )
    is_valid = store is None or (errors.has_type(store, str, os.PathLike) and store != "")
    errors.validate_argument("store", store, is_valid, "the path of a folder")
    is_valid = cluster is None or (errors.has_type(cluster, str) and cluster != "")
    errors.validate_argument("cluster", cluster, is_valid, "'local', 'local:N' or 'HOST:PORT'")
    overrides = errors.serialize_parameters(parameters)
    claims = errors.normalise_names("claims", claims)
    within = errors.normalise_names("within", within)
    text = None
    if isinstance(spec, type):
        spec, text = locate_source(spec, with_variants=variant is not None)
    if store is not None and text is not None:
        store = Path(store).absolute()  # The child works in a temporary folder.
    request = CheckRequest(
        os.fspath(spec),
        overrides,
        Limits(max_states, max_depth, time, memory),
        claims,
        model,
        flags=options.SearchFlags(keep_going=keep_going, needs_fairness=needs_fairness),
        engine_options=options.EngineOptions(
            options.Engine(engine),
            uses_symmetry=symmetry,
            drops_dead_messages=drop_dead_messages,
            workers=workers,
            store=None if store is None else Path(store),
            cluster=cluster,
            cross_check=options.ALL_TRANSITIONS if steps == "all" else steps,
        ),
        variant=variant,
        within=within,
        regardless=regardless,
        all_advice=all_advice,
        hunt=hunt,
        seed=seed,
        restart=restart,
        presentation=Presentation(has_profile=profile),
    )
    response = run_in_child(request, text)
    if isinstance(response, errors.CheckError):
        raise response
    return response
