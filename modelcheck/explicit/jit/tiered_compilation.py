"""Tiered, cached compilation of a spec: unoptimised first, optimised for long searches."""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache as once
from functools import partial
from typing import Final

from modelcheck.explicit.abi.claim_bits import ClaimBits, assign_claim_bits
from modelcheck.explicit.abi.layout import WORD_BITS, Layout, layout_of
from modelcheck.explicit.abi.state_ids import StateIdFormat, state_id_format
from modelcheck.explicit.codegen.llvm.binding import binding, compiler_version
from modelcheck.explicit.jit import ir_modules
from modelcheck.explicit.jit.cache import Cache, cache_key
from modelcheck.explicit.jit.compiler import Kernel, OptLevel, compile_module, load_kernel
from modelcheck.explicit.jit.future import Future
from modelcheck.explicit.kernel.config import KernelConfig
from modelcheck.explicit.symmetry.permutations import SymmetryGroup
from modelcheck.host.build_id import build_id
from modelcheck.ir.digest import digest_of
from modelcheck.ir.module import Module

_TIER_UP_S_PER_BYTE: Final = 3.5e-6
"""Search time per byte of unoptimised code after which optimising pays: two thirds of its cost."""


@dataclass(frozen=True)
class CompiledSpec:
    """A compiled spec.

    A search starts with `kernel`. If some of it is unoptimised, a search that lasts longer than
    `tier_up_after_s` should switch to the equivalent, faster kernel that `compile_optimised`
    returns.
    """

    kernel: Kernel
    better: Callable[[], Kernel] | None
    patience: float
    layout: Layout
    bits: ClaimBits

    def canonical(self, state: int) -> int:
        """Return the representative of a packed state's orbit."""
        if self.kernel.canonical is None:
            return state
        words = self.layout.words
        array = (ctypes.c_uint64 * words)(*_words(state, words))
        self.kernel.canonical(ctypes.addressof(array))
        return sum(word << WORD_BITS * index for index, word in enumerate(array))


def compile_spec(
    module: Module,
    group: SymmetryGroup,
    cache: Cache,
    max_bytes: int,
    opt_level: OptLevel | None = None,
    background: Callable[[int, StateIdFormat], Iterator[None]] = lambda _, __: iter(()),
) -> CompiledSpec:
    """Compile a spec for a search with symmetry reduction by `group`.

    `max_bytes` is the search's memory limit, which decides the width of state ids. Without
    `opt_level`, uncached code is compiled unoptimised first. The kernel, which many specs share, is
    cached separately and compiles while the spec's IR is generated.

    `background` receives the words per state and the id format. Its iterator is advanced once per
    IR module, while LLVM works.

    Raises: `Unsupported` if the spec cannot be compiled.
    """
    layout, bits, digest = layout_of(module), assign_claim_bits(module), digest_of(module)
    compiler = _CachingCompiler(cache, toolchain_key(cache), opt_level)
    id_format = state_id_format(layout.words, layout.used, max_bytes)
    config = KernelConfig(layout.words, id_format, group.order > 1, bool(bits.steps))

    @once
    def kernel_text() -> str:

        return ir_modules.kernel_ir(config)

    @once
    def actions_text() -> str:

        return ir_modules.actions_ir(module, group)

    @once
    def claims_text() -> str:

        return ir_modules.claims_ir(module, group)

    # The kernel comes first: its IR is quick to generate, and compiles while the rest is generated.
    ir_units = (
        _IRModule((repr(config),), kernel_text, OptLevel.PLAIN),
        _IRModule((digest, repr(group), "actions"), actions_text, OptLevel.FULL),
        _IRModule((digest, repr(group), "claims"), claims_text, OptLevel.FULL),
    )
    first_tier = compiler.soonest(ir_units, background(layout.words, id_format))

    def compile_optimised() -> Kernel:
        pairs = zip(ir_units, first_tier, strict=True)
        best = [
            code if level is ir_unit.best else compiler.best(ir_unit)
            for ir_unit, (code, level) in pairs
        ]
        return load_kernel(best, layout.words, id_format)

    # An interrupt while acquiring llvmlite's lock could leave it held. This thread receives the
    # interrupts, so it does not call LLVM.
    objects = [code for code, _ in first_tier]
    kernel = Future(lambda: load_kernel(objects, layout.words, id_format)).result()
    unoptimised_bytes = sum(len(code) for code, level in first_tier if level is OptLevel.QUICK)
    return CompiledSpec(
        kernel,
        compile_optimised if unoptimised_bytes else None,
        unoptimised_bytes * _TIER_UP_S_PER_BYTE,
        layout,
        bits,
    )


@dataclass(frozen=True)
class _IRModule:
    """An LLVM module: its cache identity, its lazily generated text and its top level."""

    name: tuple[str, ...]
    text: Callable[[], str]
    best: OptLevel

    def cares(self, requested: OptLevel | None) -> tuple[OptLevel, ...]:
        """Return the acceptable optimisation levels, the highest first."""
        if requested is None:
            return (self.best, OptLevel.QUICK)
        return (OptLevel.QUICK if requested is OptLevel.QUICK else self.best,)


@dataclass(frozen=True)
class _CachingCompiler:
    """Compiles IR modules through the cache.

    Object code is keyed by its IR text, which several specs may share; a second entry maps a
    module's identity to that key. `toolchain` is part of every key. `opt_level`, if given,
    overrides tiering.
    """

    cache: Cache
    surroundings: tuple[str, ...]
    care: OptLevel | None

    def soonest(
        self, ir_units: tuple[_IRModule, ...], background: Iterator[None]
    ) -> list[tuple[bytes, OptLevel]]:
        """Return the quickest-to-obtain code of each module, with its optimisation level.

        While LLVM compiles one module, `background` advances and the next module's IR is generated.
        """
        results: list[tuple[bytes | Callable[[], bytes], OptLevel]] = []
        for ir_unit in ir_units:
            results.append(self._known(ir_unit) or self._begun(ir_unit))
            next(background, None)
        return [(code() if callable(code) else code, opt_level) for code, opt_level in results]

    def _known(self, ir_unit: _IRModule) -> tuple[bytes, OptLevel] | None:
        """Return the most optimised cached code, if any."""
        for opt_level in ir_unit.cares(self.care):
            cached = self._kept(ir_unit, opt_level)
            if cached is not None:
                return cached, opt_level
        return None

    def _begun(self, ir_unit: _IRModule) -> tuple[Callable[[], bytes], OptLevel]:
        """Generate the module's IR and start compiling it; return a function that waits."""
        opt_level = ir_unit.cares(self.care)[-1]
        return Future(partial(self._compiled, ir_unit, ir_unit.text(), opt_level)).result, opt_level

    def best(self, ir_unit: _IRModule) -> bytes:
        return self._kept(ir_unit, ir_unit.best) or self._compiled(
            ir_unit, ir_unit.text(), ir_unit.best
        )

    def _kept(self, ir_unit: _IRModule, opt_level: OptLevel) -> bytes | None:
        name = self.cache.load(self._key(ir_unit, opt_level))
        return None if name is None else self.cache.load(name.decode())

    def _compiled(self, ir_unit: _IRModule, text: str, opt_level: OptLevel) -> bytes:
        name = cache_key((opt_level.value, text, *self.surroundings))
        code = self.cache.load(name)
        if code is None:
            code = compile_module(text, opt_level)
            self.cache.store(name, code)
        self.cache.store(self._key(ir_unit, opt_level), name.encode())
        return code

    def _key(self, ir_unit: _IRModule, opt_level: OptLevel) -> str:
        return cache_key((opt_level.value, *ir_unit.name, *self.surroundings))


def object_code(text: str, opt_level: OptLevel, cache: Cache) -> bytes:
    """Compile textual LLVM IR to object code, through the cache."""
    key = cache_key((opt_level.value, text, *toolchain_key(cache)))
    cached = cache.load(key)
    if cached is not None:
        return cached
    code = Future(lambda: compile_module(text, opt_level)).result()
    cache.store(key, code)
    return code


def toolchain_key(cache: Cache) -> tuple[str, ...]:
    """Return the cache key parts that identify this compiler, LLVM and the CPU.

    They are not computed if caching is off.
    """
    if cache.folder is None:
        return ()
    return (
        build_id(),
        compiler_version,
        str(binding.llvm_version_info),
        binding.get_default_triple(),
        binding.get_host_cpu_name(),
        binding.get_host_cpu_features().flatten(),
    )


def _words(state: int, count: int) -> Iterator[int]:
    return (state >> WORD_BITS * index & ((1 << WORD_BITS) - 1) for index in range(count))
