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
"""The seconds of search per byte of code compiled quickly after which better code is worth
compiling: two thirds of what that takes."""


@dataclass(frozen=True)
class CompiledSpec:
    """A spec ready to be searched.

    A search begins with `kernel`; where some of that was compiled quickly, a search that goes
    on for more than `patience` seconds is worth the time that `better` takes, which gives
    functions that do the same, faster.
    """

    kernel: Kernel
    better: Callable[[], Kernel] | None
    patience: float
    layout: Layout
    bits: ClaimBits

    def canonical(self, state: int) -> int:
        """Give the state that is stored for a packed state: the least of its orbit."""
        if self.kernel.canonical is None:
            return state
        words = self.layout.words
        array = (ctypes.c_uint64 * words)(*_words(state, words))
        self.kernel.canonical(ctypes.addressof(array))
        return sum(word << WORD_BITS * at for at, word in enumerate(array))


def compile_spec(
    module: Module,
    group: SymmetryGroup,
    cache: Cache,
    most_bytes: int,
    care: OptLevel | None = None,
    beside: Callable[[int, StateIdFormat], Iterator[None]] = lambda _, __: iter(()),
) -> CompiledSpec:
    """Give the code of a spec that visits one state per orbit of `group`.

    What is kept of a spec is found by all that its code is made from.  `most_bytes` is what a
    search may take at most.  The code is compiled with `care`; without it, quickly first.
    The kernel, which many specs share, is compiled while the code of the spec is being written,
    and kept apart from it.  What goes on `beside` is told how many words
    states have, and their indexes; it goes on by a step whenever a part is being compiled.
    Raises: `Unsupported` when something of the spec has no bits.
    """
    layout, bits, digest = layout_of(module), assign_claim_bits(module), digest_of(module)
    workshop = _CachingCompiler(cache, toolchain_key(cache), care)
    indexes = state_id_format(layout.words, layout.used, most_bytes)
    shape = KernelConfig(layout.words, indexes, group.order > 1, bool(bits.steps))

    @once
    def kernel_text() -> str:

        return ir_modules.kernel_ir(shape)

    @once
    def actions_text() -> str:

        return ir_modules.actions_ir(module, group)

    @once
    def claims_text() -> str:

        return ir_modules.claims_ir(module, group)

    # The kernel comes first: it is soon written, and compiled while the rest is being written.
    parts = (
        _IRModule((repr(shape),), kernel_text, OptLevel.PLAIN),
        _IRModule((digest, repr(group), "actions"), actions_text, OptLevel.FULL),
        _IRModule((digest, repr(group), "claims"), claims_text, OptLevel.FULL),
    )
    soonest = workshop.soonest(parts, beside(layout.words, indexes))

    def better() -> Kernel:
        pairs = zip(parts, soonest, strict=True)
        best = [code if made is part.best else workshop.best(part) for part, (code, made) in pairs]
        return load_kernel(best, layout.words, indexes)

    # An interrupt of a thread while it takes llvmlite's lock could leave that locked for others:
    # it is this thread that is interrupted, so it does not call LLVM.
    objects = [code for code, _ in soonest]
    first = Future(lambda: load_kernel(objects, layout.words, indexes)).result()
    quick = sum(len(code) for code, made in soonest if made is OptLevel.QUICK)
    return CompiledSpec(first, better if quick else None, quick * _TIER_UP_S_PER_BYTE, layout, bits)


@dataclass(frozen=True)
class _IRModule:
    """A module of LLVM IR: what tells it from others, and its text.

    Its fastest code is compiled with the `best` care.
    """

    name: tuple[str, ...]
    text: Callable[[], str]
    best: OptLevel

    def cares(self, asked: OptLevel | None) -> tuple[OptLevel, ...]:
        """Give how it may be compiled, the best first."""
        if asked is None:
            return (self.best, OptLevel.QUICK)
        return (OptLevel.QUICK if asked is OptLevel.QUICK else self.best,)


@dataclass(frozen=True)
class _CachingCompiler:
    """Gives object code: what an earlier run has kept, or what it compiles now, and keeps.

    Code is kept by its text, which several specs may share; of a part is kept which that is.
    `surroundings` is what any code depends on; all is compiled with `care` first, if given.
    """

    cache: Cache
    surroundings: tuple[str, ...]
    care: OptLevel | None

    def soonest(
        self, parts: tuple[_IRModule, ...], beside: Iterator[None]
    ) -> list[tuple[bytes, OptLevel]]:
        """Give the code of each part that is there soonest, and how well it is compiled.

        LLVM's part is done while what goes on `beside` takes a step, and the next text is written.
        """
        found: list[tuple[bytes | Callable[[], bytes], OptLevel]] = []
        for part in parts:
            found.append(self._known(part) or self._begun(part))
            next(beside, None)
        return [(code() if callable(code) else code, care) for code, care in found]

    def _known(self, part: _IRModule) -> tuple[bytes, OptLevel] | None:
        """Give the best code that an earlier run has kept."""
        for care in part.cares(self.care):
            kept = self._kept(part, care)
            if kept is not None:
                return kept, care
        return None

    def _begun(self, part: _IRModule) -> tuple[Callable[[], bytes], OptLevel]:
        """Write the text of a part, and give what waits for its code."""
        care = part.cares(self.care)[-1]
        return Future(partial(self._compiled, part, part.text(), care)).result, care

    def best(self, part: _IRModule) -> bytes:
        """Give the fastest code."""
        return self._kept(part, part.best) or self._compiled(part, part.text(), part.best)

    def _kept(self, part: _IRModule, care: OptLevel) -> bytes | None:
        name = self.cache.load(self._key(part, care))
        return None if name is None else self.cache.load(name.decode())

    def _compiled(self, part: _IRModule, text: str, care: OptLevel) -> bytes:
        name = cache_key((care.value, text, *self.surroundings))
        code = self.cache.load(name)
        if code is None:
            code = compile_module(text, care)
            self.cache.store(name, code)
        self.cache.store(self._key(part, care), name.encode())
        return code

    def _key(self, part: _IRModule, care: OptLevel) -> str:
        return cache_key((care.value, *part.name, *self.surroundings))


def object_code(text: str, care: OptLevel, cache: Cache) -> bytes:
    """Give a module of LLVM IR as object code: what an earlier run has kept, or compiled now."""
    key = cache_key((care.value, text, *toolchain_key(cache)))
    known = cache.load(key)
    if known is not None:
        return known
    made = Future(lambda: compile_module(text, care)).result()
    cache.store(key, made)
    return made


def toolchain_key(cache: Cache) -> tuple[str, ...]:
    """Give what the code of one spec depends on besides: the compiler, LLVM, the processor.

    It names what is kept; where nothing is, nothing is asked for.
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
    return (state >> WORD_BITS * at & ((1 << WORD_BITS) - 1) for at in range(count))
