"""Lower a spec at other values of its symbolic parameters, and refuse it if the IR changes."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from collections.abc import Set as AbstractSet
from contextlib import suppress
from typing import cast

from modelcheck.commands.common.iteration_limits import table_lookups
from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.commands.proofs.counterexample_replay import instantiate_spec, try_instantiate_spec
from modelcheck.frontend.errors.parametric import SizeDependentSpec, UnsupportedDependency
from modelcheck.frontend.parametric.dependency_analysis import format_names, source_snippet
from modelcheck.frontend.parametric.unbounded_sorts import sorts_among
from modelcheck.frontend.parametric.uniformity import Difference, find_difference
from modelcheck.ir.module import NormalModule
from modelcheck.source.diagnostic import ConfigError, SpecError


def check_uniform(
    spec: PreparedSpec,
    normalise: Callable[[PreparedSpec], NormalModule],
    names: tuple[str, ...],
    derived: Iterable[str],
    counters: AbstractSet[str],
) -> NormalModule:
    """Return the normal form of `spec`, after checking it at other values of `names`.

    `derived` names the constants that are computed from them, and `counters` the fields whose
    bounds the proof takes from their annotations.

    Raises: `ConfigError` (MC343, MC347) at the first difference; `SpecError` and `ConfigError` if
    the spec is invalid at every neighbouring value of a parameter.
    """
    normal, symbolic = normalise(spec), {*names, *derived}
    sorts = sorts_among(spec.loaded.module, names)
    for name, other in _neighbours(spec, names):
        if other.loaded.reasons:
            difference = Difference("what can be compiled", other.loaded.reasons[0].span)
        else:
            difference = find_difference(normal, normalise(other), symbolic, counters)
        if difference is not None:
            span = difference.span
            text = source_snippet(spec.loaded.sources.get(span.path), span)
            subject = difference.description, format_names(frozenset({name})), text
            raise ConfigError(
                SizeDependentSpec(*subject, name, span=span)
                if name in sorts
                else UnsupportedDependency(*subject, span=span)
            )
    return normal


def _neighbours(spec: PreparedSpec, names: tuple[str, ...]) -> Iterator[tuple[str, PreparedSpec]]:
    """Yield each parameter with the spec in which only it differs: two changes could cancel out."""
    declared = {each.name: each.value for each in spec.loaded.file.parameters}
    for name in dict.fromkeys(names):
        value, other = cast("int", declared[name]), None
        with suppress(SpecError, ConfigError):
            other = instantiate_spec(spec, {name: value + 1})
        yield name, other or instantiate_spec(spec, {name: value - 1})
        # A distant value exposes a quotient such as `N // 3`. Tables may differ there, since a
        # proof shows that their lookups do not miss.
        if not table_lookups(spec.loaded.module):
            distant = try_instantiate_spec(spec, {name: 3 * value + 7})
            if distant is not None and not distant.loaded.reasons:
                yield name, distant
