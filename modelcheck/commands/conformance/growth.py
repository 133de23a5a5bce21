"""Load what a log is checked against: a spec, which grows to the log's sizes, or a plain class."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from modelcheck.commands.common.loader import (
    PreparedSpec,
    Target,
    load_file,
    prepare_spec,
    resolve_single_target,
)
from modelcheck.frontend.histories import with_histories
from modelcheck.frontend.loader.growth import (
    SortShape,
    check_sizes,
    large_sorts,
    load_grown_file,
    size_parameters,
    sort_shape,
)
from modelcheck.frontend.loader.loader import LoadedFile
from modelcheck.frontend.loader.plain_class import find_plain_class
from modelcheck.frontend.tiers import select_tier
from modelcheck.manifests.parameters import RawParameters
from modelcheck.source.diagnostic import SpecError


@dataclass(frozen=True)
class SequentialClass:
    """A plain class whose methods are the operations of a concurrent object."""

    spec: str
    file: LoadedFile = field(repr=False)
    cls: type


class GrowableSpec:
    """A spec that was checked at its `initial` sizes, and can be loaded again at others."""

    def __init__(self, target: Target, initial: PreparedSpec) -> None:
        """Start with only the initial load."""
        self.initial = initial
        self._target = target
        self._loads: dict[RawParameters, PreparedSpec] = {(): initial}

    def sort_shape(self, name: str) -> SortShape:
        """Return how a sort is declared, before any log changes its size."""
        loaded = self.initial.loaded
        return sort_shape(loaded.file, loaded.classes[name])

    def grow(self, sizes: Mapping[str, int]) -> PreparedSpec:
        """Return the spec with at least these sizes, by the name of the sort; 0 keeps a size.

        Parameters that were set by the user or by a variant keep their values.  Equal sizes give
        the same load; different loads share no class.
        Raises: `ConfigError` if a sort cannot be given its size (MC881), or if a constant does not
        fit it (MC114); `SpecError` if the file cannot be executed with these sizes.
        """
        loaded = self.initial.loaded
        values = size_parameters(loaded.file, loaded.classes, sizes)
        key = tuple((name, str(value)) for name, value in sorted(values.items()))
        if key not in self._loads:
            parameters = (*self.initial.parameters, *key)
            with large_sorts():
                file = load_grown_file(self._target.path, dict(self.initial.parameters), dict(key))
                grown = with_histories(select_tier(file, loaded.module.name))
            self._loads[key] = replace(self.initial, loaded=grown, parameters=parameters)
        grown = self._loads[key].loaded
        check_sizes(grown.file, grown.classes, sizes)
        return self._loads[key]


def load_subject(spec: str, parameters: RawParameters) -> GrowableSpec | SequentialClass:
    """Load `path.py` or `path.py::Class`, which is a spec or else a plain class.

    Raises: `SpecError` and `ConfigError`, as for `mc check`, but `parameters` may be of any size.
    """
    target = resolve_single_target(spec)
    with large_sorts():
        file = load_file(target, parameters, requires_spec=False)
        if (cls := find_plain_class(file, target.class_name)) is not None:
            return SequentialClass(f"{target.path}::{cls.__name__}", file, cls)
        name = target.class_name or file.main_spec().name
        try:
            initial = prepare_spec(target, parameters, file, file.get_spec(name))
        except SpecError:
            if not parameters:
                raise
            defaults = load_file(target, ())  # The parameters may only be too large to check.
            prepare_spec(target, (), defaults, defaults.get_spec(name))
            file = replace(file, is_grown=True)
            initial = prepare_spec(target, parameters, file, file.get_spec(name))
    return GrowableSpec(target, initial)
