"""The compiler's results: the typed IR of a spec with its Python class, or why there is none."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import field
from typing import TYPE_CHECKING, NamedTuple

from modelcheck.compiler.lowering.core.context import LoweringContext
from modelcheck.compiler.lowering.declarations.decorated_methods import PyDomain
from modelcheck.compiler.options import CompileOptions
from modelcheck.ir.module import Refinement, Typed
from modelcheck.lang import Spec
from modelcheck.lang.components import Wiring
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.frozen import frozen
from modelcheck.source.span import SourceFile, Span
from modelcheck.tier_runtime.searches import Site

if TYPE_CHECKING:
    from modelcheck.tier_runtime.description import SpecDescription, TypeHint


@frozen
class LoadedSpec:
    """A spec with its parameters fixed: the typed IR and the Python class."""

    module: Typed
    spec_class: type[Spec]
    classes: Mapping[str, type] = field(repr=False)
    domains: Mapping[tuple[str, str], PyDomain] = field(repr=False)
    components: tuple[Wiring, ...]
    sources: Mapping[str, SourceFile] = field(repr=False)
    hash: str
    file: LoadedFile = field(repr=False)
    options: CompileOptions = field(repr=False)
    abstract: Mapping[str, LoadedSpec] = field(default_factory=dict[str, "LoadedSpec"], repr=False)
    """The specs that this one refines, by the name of the refinement mapping."""
    reasons: tuple[Diagnostic, ...] = ()
    """On the Python tier, why the spec is not compiled."""
    description: SpecDescription | None = field(default=None, repr=False)
    """On the Python tier, what the engine needs in place of types and bodies."""
    order_limits: Limited | None = field(default=None, repr=False)
    """If all `reasons` are about iteration orders, the failure that an accelerator starts from."""
    folded: Mapping[str, Span] = field(default_factory=dict[str, Span], repr=False)
    """The constants whose values were used at compile time, so that they cannot be symbolic."""
    searches: Mapping[Site, tuple[str, Span]] = field(
        default_factory=dict["Site", tuple[str, Span]], repr=False
    )
    """The loops that the class runs to their end, each with its function and location."""
    omitted_handlers: Mapping[Site, Span] = field(default_factory=dict["Site", Span], repr=False)
    """Each `try` that is presumed to catch nothing: the IR has an evaluation error instead."""
    is_speculative: bool = False
    """Whether its types hold only if the presumptions of `runner.speculation` do."""
    is_newly_compiled: bool = False
    """Whether it is known to need a lowering that release 0.3.0 lacks."""
    field_hints: Mapping[str, TypeHint] = field(default_factory=dict[str, "TypeHint"], repr=False)
    """The hints of the compiled fields that have bounds beyond their types."""
    argument_hints: Mapping[str, Mapping[int, TypeHint]] = field(default_factory=dict, repr=False)
    """Likewise for the parameters of each method, by position."""
    warnings: tuple[Diagnostic, ...] = ()
    libraries: tuple[str, ...] = ()
    """On the Python tier, the libraries that cause some of the `reasons`."""
    drops_library_zeros: bool = False
    """Whether the IR lacks zero counts that the Python tier keeps, though no read can see them."""
    merges_tier_states: bool = False
    """Whether this is an accelerator that may have fewer states than the Python tier."""
    tries_two_orders: bool = False
    """Whether this is an accelerator that tries only two orders of a set."""

    @property
    def has_presumptions(self) -> bool:
        """Whether the IR agrees with CPython only where the compiler's presumptions hold."""
        return self.is_speculative or bool(self.omitted_handlers) or self.module.has_order_sites


class Draft(NamedTuple):
    """The lowered bodies of one round of the compiler's passes."""

    module: Typed
    context: LoweringContext
    domains: Mapping[tuple[str, str], PyDomain]
    """For the Python engine: what computes the values of a parameter, by action and parameter."""
    refined: Sequence[tuple[Refinement, LoadedSpec]]
    """Each refinement mapping, with its abstract spec."""
    uncalled: Sequence[Diagnostic]
    """The diagnostics about methods that nothing calls."""
    is_partial: bool = False
    """Whether some statements have failed to compile, so that `module` has only the others."""


@frozen(eq=False)
class Compiled:
    """A lowering that has succeeded."""

    spec: LoadedSpec


@frozen(eq=False)
class Failure:
    """A failed round of lowering `file`.  That of a whole attempt is `Limited` or `Rejected`."""

    diagnostics: tuple[Diagnostic, ...]
    file: LoadedFile
    options: CompileOptions
    draft: Draft | None = None
    """The bodies, if they are of further use: they are partial, or fail only the order checks."""

    @property
    def is_partial(self) -> bool:
        """Whether some statements have failed to compile, which may hide further limits."""
        return self.draft is not None and self.draft.is_partial

    @property
    def fails_only_order_checks(self) -> bool:
        return self.draft is not None and not self.draft.is_partial


class Limited(Failure):
    """All diagnostics are *limits*: they are about valid code that does not compile."""


class Rejected(Failure):
    """Some diagnostic is an error in the spec.  There is no draft."""
