"""What a check has read of a spec, kept for the next one that asks the same.

An answer is found by the question: the file, the class, the parameters and the options.  It counts
only as long as everything is as it was that the spec was made from.  For most specs that is known:
what their file defines follows from its text and those of the modules beside it, see
`frontend.closed`.  Of any other spec nothing is kept: it is read anew each time.
"""

from __future__ import annotations

import os
import pickle
import sys
import time
from contextlib import suppress
from dataclasses import dataclass
from importlib.machinery import PathFinder, all_suffixes
from pathlib import Path
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.commands.common.engine_options import Engine
from modelcheck.commands.common.engines import native_unavailable_reason
from modelcheck.explicit.jit.cache import cache_key, default_cache
from modelcheck.frontend.hermeticity import ALLOWED_PACKAGES, is_closed, modules_named
from modelcheck.host.build_id import build_id, package_changed

if TYPE_CHECKING:
    from collections.abc import Iterable

    from modelcheck.commands.common.loader import PreparedSpec
    from modelcheck.commands.common.request import CheckRequest
    from modelcheck.explicit.engines.result_cache import SearchRecord
    from modelcheck.ir.module import Typed
    from modelcheck.manifests.parameters import RawParameters
    from modelcheck.source.span import SourceFile

_ALWAYS_LOADED: Final = ("collections", "enum", "typing")
_TICK_NS: Final = 20_000_000
"""How far the times of files may be behind the clock."""

_Kept: TypeAlias = tuple[frozenset[str], frozenset[str], str, bytes]
"""The names that the files import, those of packages, the circumstances, and the answer."""


@dataclass(frozen=True)
class Question:
    """What a check is about: a file, and the rest in a digest.

    `build` is the checker that was asked, `since` when that was.
    """

    file: Path
    key: str
    build: str
    since: int


@dataclass(frozen=True)
class Answer:
    """What was read of a spec, and what a search took from its class."""

    spec: str
    hash: str
    given: RawParameters
    module: Typed
    sources: dict[str, SourceFile]
    past: SearchRecord


def question_of(request: CheckRequest) -> Question | None:
    """Give the question that a request asks of one file.

    `None` where it asks more than that, or where nothing is kept.
    """
    path, _, name = request.spec.rpartition("::")
    file = Path(path or name)
    is_plain = request.variant is None and request.model is None
    is_plain = is_plain and not (request.needs_fairness or request.has_pictures)
    if (
        default_cache().folder is None
        or not is_plain
        or request.means.engine is Engine.PYTHON
        or file.suffix != ".py"
    ):
        return None
    limits = request.limits
    place = file.resolve()
    options = (
        *(request.given, sorted(request.properties), request.keep_going, request.regardless),
        *(limits.states, limits.depth, request.means.is_symmetric, request.within),
        request.lists_lemmas,
    )
    key = cache_key(("answer", str(place), request.spec, repr(options)))
    return Question(place, key, build_id(), time.time_ns())


def recall(question: Question) -> Answer | None:
    """Give the answer that was kept, if all that it was made from is as it was.

    `None` also where nothing can be compiled: to read an answer loads LLVM.
    """
    entry = default_cache().load(question.key)
    if entry is None:
        return None

    kept: _Kept = pickle.loads(entry)  # noqa: S301  # nobody else can have written it: see `Cache`
    names, packages, circumstances, answer = kept
    if _circumstances(question, names, packages) != circumstances or native_unavailable_reason():
        return None
    found: Answer = pickle.loads(answer)  # noqa: S301  # as above
    return found


def remember(question: Question, spec: PreparedSpec, past: SearchRecord) -> None:
    """Keep what is known of a spec, if all that it was made from is known."""
    loaded = spec.loaded
    modules = loaded.file.modules()
    if not is_closed(modules, str(question.file.parent)):
        return
    names = modules_named(modules)
    circumstances = _circumstances(question, names, ALLOWED_PACKAGES & names, question.since)
    if circumstances is None or package_changed():
        return
    answer = Answer(spec.spec, loaded.hash, spec.given, loaded.module, dict(loaded.sources), past)
    with suppress(RecursionError):  # of a spec that is nested too deeply for it
        kept: _Kept = names, ALLOWED_PACKAGES & names, circumstances, pickle.dumps(answer)
        default_cache().store(question.key, pickle.dumps(kept))


def _circumstances(
    question: Question,
    names: frozenset[str],
    packages: Iterable[str],
    since: float = float("inf"),
) -> str | None:
    """Give a digest of all that decides what the file defines, which imports these names.

    `None` where that cannot be told, or where some of it may have changed `since`.
    """
    python = [str(sys.modules[name].__file__) for name in _ALWAYS_LOADED]
    parts = [question.build, str(sys.flags.optimize), *python]
    changed = list[int]()
    try:
        for path in [str(question.file), *_beside(question.file, names)]:
            with open(path, "rb") as text:  # noqa: PTH123  # in a third of the time
                changed.append(os.fstat(text.fileno()).st_ctime_ns)
                parts += [path, text.read().decode("latin-1")]
        for name in sorted(packages):
            found = PathFinder.find_spec(name)
            place = "" if found is None else str(found.origin)
            stat = os.stat(place)  # noqa: PTH116  # as above
            changed.append(stat.st_ctime_ns)
            parts.append(f"{place} {stat.st_size} {stat.st_mtime_ns} {stat.st_ctime_ns}")
    except OSError:
        return None
    return None if max(changed) > since - _TICK_NS else cache_key(parts)


def _beside(file: Path, names: frozenset[str]) -> list[str]:
    """Give the files beside `file` that Python looks at to import one of these names.

    Raises: `IsADirectoryError` where there is a folder of such a name.
    """
    with os.scandir(file.parent) as entries:
        found = [each for each in entries if each.name.partition(".")[0] in names]
    code = tuple(all_suffixes())
    return sorted(each.path for each in found if each.is_dir() or each.name.endswith(code))
