"""Parametrize spec tests from `parameters` marks and the `spec_parameters` option.

pytestmark = pytest.mark.parameters(Node=3)              in the file, or "Node=3" as after -p
spec_parameters = ["raft*.py: Node=3 Term=2"]            in the configuration of pytest
"""

from __future__ import annotations

from fnmatch import fnmatch
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.source.spelling import did_you_mean

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping
    from pathlib import Path

    import pytest

_MARK: Final = "parameters"
_MISSPELLINGS: Final = ("paramet", "params")
"""Prefixes of marks that are meant to set parameters, such as pytest's own `parametrize`."""

Parameters: TypeAlias = dict[str, object]


def parameters_from_marks(marks: Iterable[pytest.MarkDecorator]) -> Iterator[Parameters]:
    """Yield one set of parameters for each `parameters` mark.

    Raises: `ValueError` for a malformed or misspelt mark.
    """
    for mark in marks:
        if mark.name == _MARK:
            yield _parse_assignments(map(str, mark.args), "the mark `parameters`", mark.kwargs)
        elif mark.name.startswith(_MISSPELLINGS):
            message = (
                f"the mark `{mark.name}` sets no parameters of a spec: "
                f"write `pytest.mark.{_MARK}(NAME=VALUE)`"
            )
            raise ValueError(message)


def parameters_from_config(lines: Iterable[str], path: Path) -> Iterator[Parameters]:
    """Yield the sets of parameters that `spec_parameters` lists for `path`.

    Raises: `ValueError` for a malformed line.
    """
    for line in lines:
        pattern, colon, words = line.partition(":")
        if not colon:
            message = f"spec_parameters: {line!r} names no file, as in `raft*.py: Node=3 Term=2`"
            raise ValueError(message)
        parameters = _parse_assignments(words.split(), "spec_parameters", {})
        if _path_matches(path, pattern):
            yield parameters


def check_patterns(lines: Iterable[str], specs: Iterable[Path]) -> None:
    """Check that the pattern of each line matches one of `specs`, reading only as many as needed.

    Raises: `ValueError` for a pattern that matches none, whose parameters would never be checked.
    """
    unmatched = [line.partition(":")[0].strip() for line in lines]
    remaining = iter(specs)
    names: list[str] = []
    while unmatched:
        path = next(remaining, None)
        if path is None:
            hint = did_you_mean(unmatched[0].rpartition("/")[2], names) or (
                "write the end of a spec's path, as in `specs/raft*.py`, or remove the line"
            )
            message = f"spec_parameters: `{unmatched[0]}` matches no spec file; {hint}"
            raise ValueError(message)
        names.append(path.name)
        unmatched = [each for each in unmatched if not _path_matches(path, each)]


def _path_matches(path: Path, pattern: str) -> bool:
    return fnmatch(path.as_posix(), f"*/{pattern.strip()}")


def _parse_assignments(
    words: Iterable[str], origin: str, keywords: Mapping[str, object]
) -> Parameters:
    parameters: Parameters = {}
    for word in words:
        name, equals, text = word.partition("=")
        if not (name and equals and text):
            message = f"{origin}: {word!r} is not of the form NAME=VALUE, as in `Node=3`"
            raise ValueError(message)
        if name in parameters or name in keywords:
            message = f"{origin}: `{name}` is given twice; each model needs its own mark or line"
            raise ValueError(message)
        parameters[name] = text
    return {**parameters, **keywords}
