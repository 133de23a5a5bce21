"""Generate and compile the liveness kernel and the spec's predicates for it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import partial
from typing import TYPE_CHECKING, Final

from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.kernel_structs import StateIdFormat
from modelcheck.engines.native.jit.compiler import Future, load_objects
from modelcheck.engines.native.jit.tiered_compilation import compile_cached
from modelcheck.engines.native.llvm.binding import LLVMObject, binding
from modelcheck.engines.native.search.interface import SearchResult
from modelcheck.engines.options import Options, OptLevel
from modelcheck.host.cache import Cache
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Module
from modelcheck.passes.temporal_analysis import abstract_fairness_claims
from modelcheck.results.slowdown import Cause

if TYPE_CHECKING:
    from modelcheck.liveness.native.emptiness import LivenessKernel
    from modelcheck.liveness.native.entry_points import CompiledPredicates

_MAX_NAMES: Final = 62
"""The fair actions and methods that have a bit of their own, below `EDGE_NAMES_BIT`."""


class LivenessCode:
    """The compiled liveness kernel and predicates of a spec.

    They are compiled on first use, or ahead of it, unoptimised and in the background.  A large
    state graph gets optimised code.
    """

    def __init__(self, module: Module, options: Options, cache: Cache) -> None:
        """`options` select the claims."""
        self._module, self._options, self._cache = module, options, cache
        self._kernel_objects: dict[tuple[int, StateIdFormat, OptLevel], Future[bytes]] = {}
        self._predicates: CompiledPredicates | Unsupported | None = None
        self._predicates_object: Future[bytes] | None = None

    def generate(self, words: int, id_format: StateIdFormat) -> Iterator[None]:
        """Generate the code ahead, in two stages.  The kernel, which specs share, is first."""
        self._start_kernel(words, id_format, OptLevel.NONE)
        yield
        self.generate_predicates(self._options)

    def generate_predicates(
        self, options: Options, sites: list[Cause] | None = None
    ) -> CompiledPredicates | Unsupported:
        """Generate the IR of the predicates of the selected claims, instrumented with `sites`."""
        from modelcheck.liveness.native import entry_points  # slow to import

        module, self._predicates_object = self._module, None
        fair = fair_actions(module, options)
        claims = module.liveness_claims(options.properties)
        for refinement in module.fair_refinements(options.properties):
            claims += abstract_fairness_claims(refinement)
        try:
            self._predicates = entry_points.compile_predicates(
                module, fair, claims, sites, edge_names=_edge_names(module, fair)
            )
        except Unsupported as error:
            self._predicates = error
        return self._predicates

    @property
    def predicates(self) -> CompiledPredicates:
        """The generated predicates. Raises `Unsupported` if they cannot be generated."""
        predicates = self._predicates or self.generate_predicates(self._options)
        if isinstance(predicates, Unsupported):
            raise predicates
        return predicates

    def start_compiling(self) -> None:
        """Start compiling the predicates if they were generated, in parallel with the search."""
        if self._predicates is not None and not isinstance(self._predicates, Unsupported):
            self._predicates_object = Future(
                partial(self._compile_ir, self._predicates.text, OptLevel.NONE)
            )

    def load_kernel(self, result: SearchResult) -> LivenessKernel:
        """Link the kernel for the result of a search. Raises `Unsupported` like `predicates`."""
        from modelcheck.liveness.native.emptiness import LivenessKernel  # slow to import
        from modelcheck.liveness.native.kernel_struct import OPTIMISE_THRESHOLD

        store_format = result.arrays.words, result.arrays.id_format
        opt_level = OptLevel.NONE if result.generated < OPTIMISE_THRESHOLD else OptLevel.LIGHT
        kernel_object = self._start_kernel(*store_format, opt_level)
        text, engine = self.predicates.text, result.kernels[-1].engine
        predicates_object = self._predicates_object
        if predicates_object is None or opt_level is not OptLevel.NONE:
            predicates_object = Future(partial(self._compile_ir, text, opt_level))
        objects = predicates_object.result(), kernel_object.result()
        return Future(lambda: LivenessKernel(link(objects, engine))).result()

    def _start_kernel(self, words: int, id_format: StateIdFormat, level: OptLevel) -> Future[bytes]:
        # Slow to import; and done here, so that the compiling thread does not race to import it.
        from modelcheck.liveness.native.entry_points import liveness_module

        if (key := (words, id_format, level)) not in self._kernel_objects:
            self._kernel_objects[key] = Future(
                lambda: self._compile_ir(str(liveness_module(words, id_format)), level)
            )
        return self._kernel_objects[key]

    def _compile_ir(self, text: str, opt_level: OptLevel) -> bytes:
        return compile_cached(text, opt_level, self._cache)


def fair_actions(module: Module, options: Options) -> list[str]:
    """Return the actions that a check may treat as fair."""
    needs_all = options.needs_fairness or options.suggests_fairness
    return [action.name for action in module.actions if needs_all or action.fair is not None]


def _edge_names(module: Module, fair: list[str]) -> tuple[str, ...]:
    """Return the actions to read from edges if bits run out.  Others without a bit bail out."""
    excess = len(fair) + len(module.fair) - _MAX_NAMES
    # An edge does not show that an action is enabled if it may spin or expire, or if the edge may
    # change only the mark of a step constraint.
    plain = {x.name for x in module.actions if not x.may_spin and x.expiry is None}
    has_marks = any(claim.over_steps for claim in module.claims_of_kind(ClaimKind.CONSTRAINT))
    names = tuple(name for name in fair if name in plain)
    return names if 0 < excess <= len(names) and not has_marks else ()


def link(objects: Iterable[bytes], spec: LLVMObject) -> LLVMObject:
    """Link the objects against `expand` of the engine `spec`, which must outlive the result."""
    binding.add_symbol("expand", spec.get_function_address("expand"))
    return load_objects(objects)
