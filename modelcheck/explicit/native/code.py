"""The machine code of a spec: compiled, or what an earlier run has kept of it."""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache as once
from functools import partial
from typing import Final

from modelcheck.explicit.native.binding import binding, compiler_version
from modelcheck.explicit.native.cache import Cache, key_of
from modelcheck.explicit.native.errand import Errand
from modelcheck.explicit.native.jit import Care, Kernel, compile_module, load_kernel
from modelcheck.explicit.native.kernel.indexes import Indexes, indexes_for
from modelcheck.explicit.native.kernel.shape import Shape
from modelcheck.explicit.native.layout import WORD, Layout, layout_of
from modelcheck.explicit.native.meaning import Bits, bits_of
from modelcheck.explicit.native.symmetry.permutations import Group
from modelcheck.host.build import build
from modelcheck.ir.module import Module

_WORTH_S: Final = 3.5e-6
"""The seconds of search per byte of code compiled quickly after which better code is worth
compiling: two thirds of what that takes."""


@dataclass(frozen=True)
class Code:
    """A spec ready to be searched.

    A search begins with `kernel`; where some of that was compiled quickly, a search that goes
    on for more than `patience` seconds is worth the time that `better` takes, which gives
    functions that do the same, faster.
    """

    kernel: Kernel
    better: Callable[[], Kernel] | None
    patience: float
    layout: Layout
    bits: Bits

    def canonical(self, state: int) -> int:
        """Give the state that is stored for a packed state: the least of its orbit."""
        if self.kernel.canonical is None:
            return state
        words = self.layout.words
        array = (ctypes.c_uint64 * words)(*_words(state, words))
        self.kernel.canonical(ctypes.addressof(array))
        return sum(word << WORD * at for at, word in enumerate(array))


def code_of(
    module: Module,
    group: Group,
    cache: Cache,
    most_bytes: int,
    care: Care | None = None,
) -> Code:
    """Give the code of a spec that visits one state per orbit of `group`.

    What is kept of a spec is found by all that its code is made from.  `most_bytes` is what a
    search may take at most.  The code is compiled with `care`; without it, quickly first.
    Raises: `Unsupported` when something of the spec has no bits.
    """
    from modelcheck.ir.digest import digest_of  # who knows it loads none of this

    source = Source(digest_of(module), lambda: module)
    return code_from(source, module, group, cache, most_bytes, care)


@dataclass(frozen=True)
class Source:
    """What the code of a spec is made from: the digest of its module, and that, if needed."""

    digest: str
    module: Callable[[], Module]


def code_from(
    source: Source,
    outline: Module,
    group: Group,
    cache: Cache,
    most_bytes: int,
    care: Care | None = None,
    beside: Callable[[int, Indexes], Iterator[None]] = lambda _, __: iter(()),
) -> Code:
    """Give the code of a spec as `code_of` does; the `outline` may lack bodies.

    The kernel, which many specs share, is compiled while the code of the spec is being written,
    and kept apart from it.  What goes on `beside` is told how many words
    states have, and their indexes; it goes on by a step whenever a part is being compiled.
    """
    layout, bits = layout_of(outline), bits_of(outline)
    workshop = _Workshop(cache, surroundings(cache), care)
    indexes = indexes_for(layout.words, layout.used, most_bytes)
    shape = Shape(layout.words, indexes, group.order > 1, bool(bits.steps))

    @once
    def kernel_text() -> str:
        from modelcheck.explicit.native import writing  # slow to load

        return writing.kernel_text(shape)

    @once
    def actions_text() -> str:
        from modelcheck.explicit.native import writing  # slow to load

        return writing.actions_text(source.module(), group)

    @once
    def claims_text() -> str:
        from modelcheck.explicit.native import writing  # slow to load

        return writing.claims_text(source.module(), group)

    # The kernel comes first: it is soon written, and compiled while the rest is being written.
    parts = (
        _Part((repr(shape),), kernel_text, Care.PLAIN),
        _Part((source.digest, repr(group), "actions"), actions_text, Care.FULL),
        _Part((source.digest, repr(group), "claims"), claims_text, Care.FULL),
    )
    soonest = workshop.soonest(parts, beside(layout.words, indexes))

    def better() -> Kernel:
        pairs = zip(parts, soonest, strict=True)
        best = [code if made is part.best else workshop.best(part) for part, (code, made) in pairs]
        return load_kernel(best, layout.words, indexes)

    # An interrupt of a thread while it takes llvmlite's lock could leave that locked for others:
    # it is this thread that is interrupted, so it does not call LLVM.
    objects = [code for code, _ in soonest]
    first = Errand(lambda: load_kernel(objects, layout.words, indexes)).result()
    quick = sum(len(code) for code, made in soonest if made is Care.QUICK)
    return Code(first, better if quick else None, quick * _WORTH_S, layout, bits)


@dataclass(frozen=True)
class _Part:
    """A module of LLVM IR: what tells it from others, and its text.

    Its fastest code is compiled with the `best` care.
    """

    name: tuple[str, ...]
    text: Callable[[], str]
    best: Care

    def cares(self, asked: Care | None) -> tuple[Care, ...]:
        """Give how it may be compiled, the best first."""
        if asked is None:
            return (self.best, Care.QUICK)
        return (Care.QUICK if asked is Care.QUICK else self.best,)


@dataclass(frozen=True)
class _Workshop:
    """Gives object code: what an earlier run has kept, or what it compiles now, and keeps.

    Code is kept by its text, which several specs may share; of a part is kept which that is.
    `surroundings` is what any code depends on; all is compiled with `care` first, if given.
    """

    cache: Cache
    surroundings: tuple[str, ...]
    care: Care | None

    def soonest(self, parts: tuple[_Part, ...], beside: Iterator[None]) -> list[tuple[bytes, Care]]:
        """Give the code of each part that is there soonest, and how well it is compiled.

        LLVM's part is done while what goes on `beside` takes a step, and the next text is written.
        """
        found: list[tuple[bytes | Callable[[], bytes], Care]] = []
        for part in parts:
            found.append(self._known(part) or self._begun(part))
            next(beside, None)
        return [(code() if callable(code) else code, care) for code, care in found]

    def _known(self, part: _Part) -> tuple[bytes, Care] | None:
        """Give the best code that an earlier run has kept."""
        for care in part.cares(self.care):
            kept = self._kept(part, care)
            if kept is not None:
                return kept, care
        return None

    def _begun(self, part: _Part) -> tuple[Callable[[], bytes], Care]:
        """Write the text of a part, and give what waits for its code."""
        care = part.cares(self.care)[-1]
        return Errand(partial(self._compiled, part, part.text(), care)).result, care

    def best(self, part: _Part) -> bytes:
        """Give the fastest code."""
        return self._kept(part, part.best) or self._compiled(part, part.text(), part.best)

    def _kept(self, part: _Part, care: Care) -> bytes | None:
        name = self.cache.load(self._key(part, care))
        return None if name is None else self.cache.load(name.decode())

    def _compiled(self, part: _Part, text: str, care: Care) -> bytes:
        name = key_of((care.value, text, *self.surroundings))
        code = self.cache.load(name)
        if code is None:
            code = compile_module(text, care)
            self.cache.store(name, code)
        self.cache.store(self._key(part, care), name.encode())
        return code

    def _key(self, part: _Part, care: Care) -> str:
        return key_of((care.value, *part.name, *self.surroundings))


def object_code(text: str, care: Care, cache: Cache) -> bytes:
    """Give a module of LLVM IR as object code: what an earlier run has kept, or compiled now."""
    key = key_of((care.value, text, *surroundings(cache)))
    known = cache.load(key)
    if known is not None:
        return known
    made = Errand(lambda: compile_module(text, care)).result()
    cache.store(key, made)
    return made


def surroundings(cache: Cache) -> tuple[str, ...]:
    """Give what the code of one spec depends on besides: the compiler, LLVM, the processor.

    It names what is kept; where nothing is, nothing is asked for.
    """
    if cache.folder is None:
        return ()
    return (
        build(),
        compiler_version,
        str(binding.llvm_version_info),
        binding.get_default_triple(),
        binding.get_host_cpu_name(),
        binding.get_host_cpu_features().flatten(),
    )


def _words(state: int, count: int) -> Iterator[int]:
    return (state >> WORD * at & ((1 << WORD) - 1) for at in range(count))
