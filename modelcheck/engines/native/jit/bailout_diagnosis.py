"""Find the source line at which compiled code bails out, with an instrumented build.

The code that searches does not record why it bails out.  The same module is compiled again, with a
store of a site number before each bailout, and runs on the state in question.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable
from functools import cached_property
from typing import Final

from modelcheck.engines.native.abi.bailouts import SITE_SYMBOL
from modelcheck.engines.native.abi.kernel_structs import BUFFER_FULL
from modelcheck.engines.native.abi.state_layout import state_layout
from modelcheck.engines.native.jit.compiler import Future, load_function, load_objects
from modelcheck.engines.native.jit.tiered_compilation import compile_cached
from modelcheck.engines.native.llvm.binding import LLVMObject
from modelcheck.engines.options import OptLevel
from modelcheck.host.cache import Cache
from modelcheck.ir.module import Module
from modelcheck.results.slowdown import Cause

UNKNOWN_CAUSE: Final = Cause("a step or a claim exceeds the limits of compiled code")


class SiteRecorder:
    """Reads the bailout site of an instrumented module that `engine` has loaded."""

    def __init__(self, engine: LLVMObject, sites: list[Cause]) -> None:
        self._engine, self._sites = engine, sites  # the engine owns the global
        address = engine.get_global_value_address(SITE_SYMBOL) if sites else 0
        self._site = ctypes.c_uint64.from_address(address) if address else ctypes.c_uint64()

    def take_cause(self) -> Cause | None:
        """Return the first bailout since the last call, if there was one."""
        site, self._site.value = self._site.value, 0
        return self._sites[site - 1] if site else None


class InstrumentedCode(SiteRecorder):
    """An instrumented module, compiled without optimisation."""

    def __init__(self, generate: Callable[[list[Cause]], LLVMObject], cache: Cache) -> None:
        """Compile the module that `generate` returns; it adds the sites to its argument."""
        sites: list[Cause] = []
        code = compile_cached(str(generate(sites)), OptLevel.NONE, cache)
        super().__init__(Future(lambda: load_objects([code])).result(), sites)
        self._functions: dict[str, Callable[..., int]] = {}

    def call(self, name: str, *arguments: object) -> int:
        """Call a function whose arguments are words or addresses."""
        if name not in self._functions:
            self._functions[name] = load_function(self._engine, name, len(arguments))
        return self._functions[name](*arguments)


class BailoutDiagnosis:
    """Explains the bailouts of a spec's actions and claims, which it compiles on first use."""

    def __init__(self, module: Module, cache: Cache, *, is_thorough: bool) -> None:
        """Take the `module` and `is_thorough` of the code that bailed out."""
        self._module, self._cache, self._is_thorough = module, cache, is_thorough
        self._capacity = 64

    def in_steps(self, state: int) -> Cause | None:
        """Return why `expand` bails out on a packed state, if it does."""
        while True:
            out = ctypes.create_string_buffer(self._capacity * self._state_bytes)
            actions = (ctypes.c_uint16 * self._capacity)()
            count = self._actions.call("expand", self._bytes(state), out, actions, self._capacity)
            if count != BUFFER_FULL:
                return self._actions.take_cause()
            self._capacity *= 4

    def in_claims(self, *states: int) -> Cause | None:
        """Return why the claims bail out on one packed state or on a step, if they do."""
        name = "judge" if len(states) == 1 else "judge_step"
        bits = self._claims.call(name, *map(self._bytes, states))
        cause = self._claims.take_cause()
        return cause if bits < 0 else None  # a refinement can recover from a bailout

    def _bytes(self, state: int) -> bytes:
        return state.to_bytes(self._state_bytes, "little")

    @cached_property
    def _state_bytes(self) -> int:
        return state_layout(self._module).words * 8

    @cached_property
    def _actions(self) -> InstrumentedCode:
        from modelcheck.engines.native.codegen.entry_points import compile_actions  # slow to load

        return self._instrument(compile_actions)

    @cached_property
    def _claims(self) -> InstrumentedCode:
        from modelcheck.engines.native.codegen.entry_points import compile_claims  # slow to load

        return self._instrument(compile_claims)

    def _instrument(self, generate: Callable[..., LLVMObject]) -> InstrumentedCode:
        return InstrumentedCode(
            lambda sites: generate(self._module, is_thorough=self._is_thorough, sites=sites),
            self._cache,
        )
