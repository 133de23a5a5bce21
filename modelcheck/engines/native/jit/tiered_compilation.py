"""Tiered, cached compilation of a spec: unoptimised first, optimised for long searches.

Most searches are shorter than their optimisation: optimised code takes about ten times as long to
compile, and searches three to seven times as fast.  All search state is in arrays that the driver
owns, so the code can be swapped during a search.  Cached optimised code is used from the start.

- The first tier generates code at level 0, without passes, which gain nothing at that level.
- The switch comes when one worker's processor time reaches about two thirds of the cost of
  optimising.  Wall time would trigger it early on a busy machine.
- The last tier inlines short actions, and runs LLVM's function simplification pipeline at level 2,
  with `noalias` on the state pointers.  The kernel needs only light passes: inlining, SROA, dead
  code elimination and CFG simplification.
- Sparse collections make long code.  There the light passes take half the time and give three
  quarters of the speed, so above `_LONG_CODE_BYTES` they form a tier in between.

The kernel, the actions and the claims are separate LLVM modules, and are cached separately: many
specs share a kernel, and most variants share their claims.  Editing an action regenerates only the
actions, unless a claim runs them (`happened`, `possible`, a refinement).

A medium-sized search loses time in unoptimised code.  Any tier can hit an LLVM bug, so the
differential tests check that results do not depend on the switch.

Rejected:

- Optimising in the background: llvmlite admits one thread at a time, and the workers use all cores.
- LLVM's module pipeline inlines every action, and takes up to twice as long without a faster
  search.
- Vectorisers gain nothing on short loops over sorts.
- Passes outside LLVM's default pipeline, such as `new_gvn`, are less well tested.
- Omitting loop unrolling costs the search more than it saves.
- A second copy of the claims without vacuity probes lengthens compilation, and the probes cost
  under 5%.
"""

from __future__ import annotations

import ctypes
import functools
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple, TypeAlias

from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.claim_bits import ClaimBits, assign_claim_bits
from modelcheck.engines.native.abi.kernel_structs import (
    KernelConfig,
    StateIdFormat,
    state_id_format,
)
from modelcheck.engines.native.abi.state_layout import WORD_BITS, Layout, state_layout
from modelcheck.engines.native.jit import compiler
from modelcheck.engines.native.jit.compiler import Future, Kernel, Tier, compile_module, load_kernel
from modelcheck.engines.native.llvm.binding import binding, compiler_version
from modelcheck.engines.options import OptLevel
from modelcheck.engines.symmetry_group import SymmetryGroup
from modelcheck.host.build_id import build_id, package_digest, store_for_build
from modelcheck.host.cache import Cache, cache_key
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.digest import module_digest
from modelcheck.ir.module import NO_BODY, Module, Typed
from modelcheck.passes.prefetched_generators import prefetched_choice
from modelcheck.passes.temporal_analysis import uses_action_predicates
from modelcheck.source.frozen import frozen

_ObjectCode: TypeAlias = tuple[bytes, OptLevel]

_TIER_UP_S_PER_BYTE: Final = {
    (OptLevel.NONE, OptLevel.FULL): 3.5e-6,
    (OptLevel.NONE, OptLevel.LIGHT): 3.5e-6,
    (OptLevel.LIGHT, OptLevel.FULL): 1.2e-4,
}
"""Search time per byte of code after which the higher level pays.

From unoptimised code, that is about its cost or less. The last step gains only a quarter.
"""

_LONG_CODE_BYTES: Final = 64_000
"""Longer unoptimised code takes a second or more to compile at `FULL`."""

_OPTIMISED_STATES: Final = 1 << 20
"""From this many states on, optimising their conversion saves more time than it takes."""


class CompiledSpec(NamedTuple):
    """A compiled spec.

    A search starts with `kernel`. If some of it is unoptimised, a search that lasts longer than
    `tier_up_after_s` should switch to the equivalent, faster kernel that `compile_optimised`
    returns, and later to that kernel's `next_tier`, if any.
    """

    kernel: Kernel
    compile_optimised: Callable[[], Kernel] | None
    tier_up_after_s: float
    layout: Layout
    bits: ClaimBits

    def canonicalise(self, state: int) -> int:
        """Return the representative of a packed state's orbit."""
        if self.kernel.canonical is None:
            return state
        size = self.layout.words * WORD_BITS // 8
        buffer = ctypes.create_string_buffer(state.to_bytes(size, "little"), size)
        self.kernel.canonical(ctypes.addressof(buffer))
        return int.from_bytes(buffer.raw, "little")


class SharedCode(NamedTuple):
    """The code that a search is running, for a hunt to call between its time slices."""

    declared: Typed
    module: Typed
    """The `declared` spec with the capacities of its layout."""
    code: CompiledSpec
    monitored: tuple[str, ...]


def compile_spec(
    module: Module,
    group: SymmetryGroup,
    cache: Cache,
    max_bytes: int,
    opt_level: OptLevel | None = None,
    background: Callable[[int, StateIdFormat], Iterator[None]] = lambda _, __: iter(()),
    monitored: tuple[str, ...] = (),
    *,
    has_labels: bool = False,
) -> CompiledSpec:
    """Compile a spec for a search with symmetry reduction by `group`.

    `max_bytes` is the search's memory limit, which decides the width of state ids. Without
    `opt_level`, uncached code is compiled unoptimised first. The kernel, which many specs share, is
    cached separately and compiles while the spec's IR is generated.

    `background` receives the words per state and the id format. Its iterator is advanced once per
    IR module, while LLVM works. The kernel has a liveness monitor for the claims in `monitored`.
    With `has_labels`, the code has `expand_labelled` too.

    Raises: `Unsupported` if the spec cannot be compiled.
    """
    specs = (module, *(refinement.abstract for refinement in module.refinements))
    # The keys of the cache do not show this, so it cannot wait for code generation.
    if choice := next(filter(None, map(prefetched_choice, specs)), None):
        reason = f"cannot compile {choice.what}"
        raise Unsupported(reason, choice.advice, choice.span)
    layout, bits = state_layout(module), assign_claim_bits(module)
    parts = {"actions": _input_of_actions(module), "claims": _input_of_claims(module)}
    digests = {name: module_digest(part) for name, part in parts.items()}
    id_format = state_id_format(layout.words, layout.used_bits, max_bytes)
    config = KernelConfig(
        layout.words, id_format, group.order > 1, bool(bits.steps), bool(monitored)
    )

    @functools.cache
    def text(part: str) -> str:
        from modelcheck.engines.native.jit import ir_modules  # slow to load; cached code needs none

        if part == "kernel":
            return ir_modules.kernel_ir(config)
        if part == "monitor":
            return ir_modules.monitor_ir(module, monitored)
        if part == "actions":
            return ir_modules.actions_ir(parts[part], group, has_labels=has_labels)
        return ir_modules.claims_ir(parts[part], group)

    keys: dict[str, tuple[str, ...]] = {part: (digests[part], repr(group), part) for part in parts}
    if has_labels:
        keys["actions"] += ("labelled",)
    # The kernel comes first: its IR is quick to generate, and compiles while the rest is generated.
    ir_units: tuple[IRModule, ...] = (
        IRModule((repr(config),), partial(text, "kernel"), OptLevel.LIGHT),
        *(IRModule(key, partial(text, part), OptLevel.FULL) for part, key in keys.items()),
    )
    if monitored:
        spinners = (action.name for action in module.actions if action.may_spin)
        key = (*digests.values(), "monitor", *monitored, *spinners)  # Each body is in some part.
        monitor = IRModule(key, partial(text, "monitor"), OptLevel.FULL)
        ir_units += (monitor,)
    optimised = first_optimised_level(layout)
    first_tier = compile_tiered(
        ir_units, cache, opt_level, optimised, background(layout.words, id_format)
    )

    def load(tier: ObjectTier) -> Kernel:
        kernel = load_kernel(tier.objects, layout.words, id_format)
        if (compile_next := tier.compile_next) is None:
            return kernel
        return replace(kernel, next_tier=Tier(tier.tier_up_s, lambda: load(compile_next())))

    # An interrupt while acquiring llvmlite's lock could leave it held. This thread receives the
    # interrupts, so it does not call LLVM.
    kernel = Future(lambda: load(first_tier)).result()
    tier = kernel.next_tier
    if tier is None:
        return CompiledSpec(kernel, None, 0.0, layout, bits)
    return CompiledSpec(kernel, tier.compile, tier.after_s, layout, bits)


# The code of the actions and that of the claims are each generated from, and cached under, a module
# without the other's bodies, so an edit or a variant regenerates only one of them.  Reading an
# omitted body raises, so no code can depend on something that its key lacks.


def _input_of_actions(module: Module) -> Module:
    """Return the module without the bodies of its claims, except those of constraints."""
    claims = (
        claim
        if claim.kind is ClaimKind.CONSTRAINT
        else replace(claim, function=replace(claim.function, body=NO_BODY))
        for claim in module.claims
    )
    return replace(module, claims=tuple(claims))


def _input_of_claims(module: Module) -> Module:
    """Return the module without the bodies of its steps, unless a claim may run an action."""
    claims = [claim.function for claim in module.claims]
    if module.refinements or any(map(uses_action_predicates, claims)):
        return module
    actions = (replace(x, function=replace(x.function, body=NO_BODY)) for x in module.actions)
    return replace(module, init=replace(module.init, body=NO_BODY), actions=tuple(actions))


class ObjectTier(NamedTuple):
    """The object code of some modules, and the tier to compile after `tier_up_s` CPU seconds."""

    objects: list[bytes]
    tier_up_s: float = 0.0
    compile_next: Callable[[], ObjectTier] | None = None


def compile_tiered(
    ir_units: tuple[IRModule, ...],
    cache: Cache,
    opt_level: OptLevel | None,
    optimised: OptLevel,
    background: Iterator[None],
) -> ObjectTier:
    """Return the first tier of some modules; see `compile_spec` and `first_optimised_level`."""
    caching = _CachingCompiler(cache, toolchain_key(cache), opt_level)

    def tier_of(objects: list[_ObjectCode]) -> ObjectTier:
        codes, targets = [code for code, _ in objects], _next_levels(ir_units, objects, optimised)
        steps = list(zip(ir_units, objects, targets, strict=True))
        delays_s = [
            len(code) * _TIER_UP_S_PER_BYTE[level, target]
            for _, (code, level), target in steps
            if level is not target
        ]
        if not delays_s:
            return ObjectTier(codes)
        return ObjectTier(
            codes, sum(delays_s), lambda: tier_of([caching.raise_level(*step) for step in steps])
        )

    return tier_of(caching.compile_first_tier(ir_units, background))


def _next_levels(
    ir_units: tuple[IRModule, ...], objects: list[_ObjectCode], optimised: OptLevel
) -> list[OptLevel]:
    """Return each module's next level. If one module is long, the short ones wait for it."""
    is_long = any(
        level is OptLevel.NONE and len(code) > _LONG_CODE_BYTES for code, level in objects
    )
    return [
        optimised
        if is_long and level is OptLevel.NONE and ir_unit.top_level is OptLevel.FULL
        else ir_unit.top_level
        for ir_unit, (_, level) in zip(ir_units, objects, strict=True)
    ]


def first_optimised_level(layout: Layout) -> OptLevel:
    """Return the level that follows `NONE` for long code: sparse code has a tier in between."""
    return OptLevel.LIGHT if layout.has_boxed_slots else OptLevel.FULL


class IRModule(NamedTuple):
    """An LLVM module: its cache identity, its lazily generated text and its top level."""

    name: tuple[str, ...]
    text: Callable[[], str]
    top_level: OptLevel

    def acceptable_levels(self, requested: OptLevel | None) -> tuple[OptLevel, ...]:
        """Return the acceptable optimisation levels, the highest first."""
        levels = (OptLevel.FULL, OptLevel.LIGHT, OptLevel.NONE)
        if requested is OptLevel.NONE:
            return (requested,)
        first, last = levels.index(self.top_level), levels.index(requested or OptLevel.NONE)
        return levels[first : max(first, last) + 1]


@frozen
class _CachingCompiler:
    """Compiles IR modules through the cache.

    Object code is keyed by its IR text, which several specs and builds may share; a second entry
    maps a module's identity in this build to that key. `toolchain` is part of every key.
    `opt_level`, if given, is the level of the first tier.
    """

    cache: Cache
    toolchain: tuple[str, ...]
    opt_level: OptLevel | None

    def compile_first_tier(
        self, ir_units: tuple[IRModule, ...], background: Iterator[None]
    ) -> list[_ObjectCode]:
        """Return the quickest-to-obtain code of each module, with its optimisation level.

        While LLVM compiles one module, `background` advances and the next module's IR is generated.
        """
        results: list[tuple[bytes | Callable[[], bytes], OptLevel]] = []
        for ir_unit in ir_units:
            results.append(self._best_cached(ir_unit) or self._start_compiling(ir_unit))
            next(background, None)
        return [(code() if callable(code) else code, opt_level) for code, opt_level in results]

    def _best_cached(self, ir_unit: IRModule) -> _ObjectCode | None:
        """Return the most optimised cached code, if any."""
        for opt_level in ir_unit.acceptable_levels(self.opt_level):
            cached = self._load_cached(ir_unit, opt_level)
            if cached is not None:
                return cached, opt_level
        return None

    def _start_compiling(self, ir_unit: IRModule) -> tuple[Callable[[], bytes], OptLevel]:
        """Generate the module's IR and start compiling it; return a function that waits."""
        opt_level = ir_unit.acceptable_levels(self.opt_level)[-1]
        return Future(
            partial(self._compile_and_store, ir_unit, ir_unit.text(), opt_level)
        ).result, opt_level

    def raise_level(self, ir_unit: IRModule, current: _ObjectCode, level: OptLevel) -> _ObjectCode:
        """Return the module's code at `level`."""
        if current[1] is level:
            return current
        cached = self._load_cached(ir_unit, level)
        return cached or self._compile_and_store(ir_unit, ir_unit.text(), level), level

    def _load_cached(self, ir_unit: IRModule, opt_level: OptLevel) -> bytes | None:
        name = self.cache.load(self._identity_key(ir_unit, opt_level))
        return None if name is None else self.cache.load(name.decode())

    def _compile_and_store(self, ir_unit: IRModule, text: str, opt_level: OptLevel) -> bytes:
        name = cache_key((opt_level.value, text, *self.toolchain))
        code = self.cache.load(name)
        if code is None:
            code = compile_module(text, opt_level)
            self.cache.store(name, code)
        store_for_build(self.cache, self._identity_key(ir_unit, opt_level), name.encode())
        return code

    def _identity_key(self, ir_unit: IRModule, opt_level: OptLevel) -> str:
        return cache_key((opt_level.value, *ir_unit.name, build_id(), *self.toolchain))


def compile_cached(text: str, opt_level: OptLevel, cache: Cache) -> bytes:
    """Compile textual LLVM IR to object code, through the cache."""
    key = cache_key((opt_level.value, text, *toolchain_key(cache)))
    cached = cache.load(key)
    if cached is not None:
        return cached
    code = Future(lambda: compile_module(text, opt_level)).result()
    cache.store(key, code)
    return code


def load_reencoding(text: str, states: int, cache: Cache) -> compiler.NativeFunction:
    """Return the function that converts this many states to a wider layout."""
    level = OptLevel.FULL if states >= _OPTIMISED_STATES else OptLevel.NONE
    code = compile_cached(text, level, cache)
    return Future(
        lambda: compiler.load_function(compiler.load_objects([code]), "reencode", 4)
    ).result()


def load_hunt(cache: Cache) -> compiler.NativeFunction:
    """Return the hunt's kernel, which is the same for every spec."""

    def text() -> str:
        from modelcheck.engines.native.kernel.hunt import hunt_kernel_ir  # cached code needs none

        return hunt_kernel_ir()

    unit = IRModule(("hunt",), text, OptLevel.LIGHT)
    objects = compile_tiered((unit,), cache, OptLevel.LIGHT, OptLevel.LIGHT, iter(())).objects
    return Future(
        lambda: compiler.load_function(compiler.load_objects(objects), "hunt", 1)
    ).result()


def toolchain_key(cache: Cache) -> tuple[str, ...]:
    """Return the cache key parts that identify the pass pipeline, LLVM and the CPU.

    They are not computed if caching is off.
    """
    if cache.folder is None:
        return ()
    return (
        package_digest(Path(compiler.__file__).parent),
        compiler_version,
        str(binding.llvm_version_info),
        binding.get_default_triple(),
        binding.get_host_cpu_name(),
        binding.get_host_cpu_features().flatten(),
    )
