"""Engine selection: use the native engine if possible, else the Python engine."""

from __future__ import annotations

import sys
import time
from dataclasses import replace
from functools import partial
from importlib import import_module
from typing import TYPE_CHECKING, Final

from modelcheck.commands.common.engine_options import Engine, EngineOptions
from modelcheck.commands.common.errors import NoNativeEngine
from modelcheck.explicit.limits import STOP_EXCEPTIONS, Observer, reason_of
from modelcheck.explicit.store.memory import Region
from modelcheck.host.resources import usable_cpus
from modelcheck.semantics.results.verdict import Result
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from modelcheck.commands.common.loader import PreparedSpec
    from modelcheck.explicit.abi.errors import Unsupported
    from modelcheck.explicit.engines.random_walk import SimulationOptions
    from modelcheck.explicit.jit.options import NativeOptions
    from modelcheck.explicit.options import Options

MAX_WORKERS: Final = 8
"""More of them wait for each other more than they do."""

_FEW_STEPS: Final = 2000
"""With fewer steps than that, random runs are taken sooner than compiled."""

_FOR_LLVM: Final = 128 << 20
"""The bytes of address space that compiling a spec may take."""


def explore(
    spec: PreparedSpec, options: Options, means: EngineOptions, observer: Observer | None = None
) -> Result:
    """Explore a spec by the means that are asked for.

    Where `auto` cannot use compiled code, the result has a note that says why.  Where memory
    ends, or a person, before there is anything to search, the result says that.
    Raises: `ConfigError` (MC303) where compiled code is asked for and cannot be used.
    """
    try:
        return _explored(spec, options, means, observer)
    except STOP_EXCEPTIONS as end:
        from modelcheck.explicit.engines.reference import empty_result  # slow to load

        return empty_result(spec.program, options, reason_of(end))


def run_simulation(
    spec: PreparedSpec, options: SimulationOptions, observer: Observer | None = None
) -> Result:
    """Take random runs of a spec: by compiled code where that can be, and is worth its making."""
    from modelcheck.explicit.engines.simulation import simulate  # slow to load

    program, names = spec.program, options.properties
    is_refined = any(names is None or each.name in names for each in program.module.refinements)
    if options.runs * options.max_length < _FEW_STEPS or is_refined or native_unavailable_reason():
        return simulate(program, options, observer)
    from modelcheck.explicit.abi.errors import Unsupported
    from modelcheck.explicit.engines.native_simulation import NativeStepper

    native, start = native_options(EngineOptions()), time.monotonic()
    try:
        making = partial(NativeStepper, names=names, native=native)
        return simulate(program, options, observer, making)
    except Unsupported:
        left = options.limits.after(time.monotonic() - start)
        return simulate(program, replace(options, limits=left), observer)


def llvm_text(spec: PreparedSpec) -> str:
    """Give what is compiled of a spec, before it is optimised.

    Raises: `ConfigError` (MC303) where it cannot be compiled.
    """
    found = native_unavailable_reason()
    if found is None:
        from modelcheck.explicit.abi.errors import Unsupported
        from modelcheck.explicit.codegen.entry_points import compile_actions, compile_claims

        try:
            module = spec.loaded.module
            return "\n".join(map(str, (compile_actions(module), compile_claims(module))))
        except Unsupported as unsupported:
            found = unsupported.told

    raise ConfigError(NoNativeEngine(spec.spec, found, "read another stage, as `--stage normal`"))


def native_unavailable_reason() -> str | None:
    """Say why this machine compiles nothing; `None` where it does."""
    if sys.byteorder != "little" or sys.maxsize < 1 << 62:
        return "compiled code is for little-endian processors of 64 bits"
    try:
        import_module("array")  # the python engine needs it, and LLVM may leave no room to load it
        binding = import_module("llvmlite.binding")
        binding.initialize_native_target()  # loads the library
        Region(_FOR_LLVM)  # given back; without it LLVM would end the process
    except ModuleNotFoundError as error:
        if str(error.name).partition(".")[0] == "llvmlite":
            return "llvmlite is not installed"
        return f"llvmlite cannot be used here: {error}"
    except (ImportError, OSError, RuntimeError) as error:
        return f"llvmlite cannot be used here: {str(error).partition('. ')[0]}"
    except MemoryError:
        return "there is too little memory for LLVM"
    return None


def _explored(
    spec: PreparedSpec, options: Options, means: EngineOptions, observer: Observer | None
) -> Result:
    start = time.monotonic()
    if means.engine is Engine.PYTHON:
        return _explore_in_python(spec, options, observer)
    missing = native_unavailable_reason()
    found = missing or _explore_natively(spec, options, means, observer)
    if isinstance(found, Result):
        return found
    if means.engine is Engine.NATIVE:
        why, instead = (found, None) if isinstance(found, str) else (found.told, found.instead)
        raise ConfigError(NoNativeEngine(spec.spec, why, *([] if instead is None else [instead])))
    # What is so of the machine is said once, of however many specs.
    what = "explores" if missing else f"explores {spec.spec}"
    note = f"the python engine {what}: {found if isinstance(found, str) else found.advised}"
    rest = replace(options, limits=options.limits.after(time.monotonic() - start))
    return replace(_explore_in_python(spec, rest, observer), note=note)


def _explore_in_python(spec: PreparedSpec, options: Options, observer: Observer | None) -> Result:
    """Explore a spec by running its class."""
    from modelcheck.explicit.engines.reference import explore  # slow to load

    return explore(spec.program, options, observer)


def _explore_natively(
    spec: PreparedSpec, options: Options, means: EngineOptions, observer: Observer | None
) -> Result | Unsupported:
    """Give the result, or why compiled code cannot take the spec."""
    # Whoever asks for the python engine does not wait for LLVM to be loaded.
    from modelcheck.explicit.abi.errors import Unsupported
    from modelcheck.explicit.engines import native
    from modelcheck.explicit.search.initial_states import BAD_START

    start = time.monotonic()
    try:
        return native.explore(
            spec.program, options, native_options(means), observer, means.liveness_memo
        )
    except Unsupported as unsupported:
        if unsupported.why == BAD_START:
            # The class makes the initial states, whatever explores: it shows what is wrong.
            rest = replace(options, limits=options.limits.after(time.monotonic() - start))
            return _explore_in_python(spec, rest, observer)
        return unsupported


def native_options(means: EngineOptions) -> NativeOptions:
    """Say how compiled code explores by these means."""
    from modelcheck.explicit.jit.cache import default_cache  # see above
    from modelcheck.explicit.jit.options import NativeOptions

    workers = means.workers or default_workers()
    return NativeOptions(workers, means.is_symmetric, default_cache())


def default_workers() -> int:
    """Give how many workers the processors at hand are worth."""
    return max(1, min(usable_cpus(), MAX_WORKERS))
