"""Engine selection: use the native engine if possible, else the Python engine."""

from __future__ import annotations

import sys
import time
from dataclasses import replace
from importlib import import_module
from typing import TYPE_CHECKING, Final

from modelcheck.engines.native.search.memory import Region
from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.host.build_id import build_id
from modelcheck.host.interrupts import current_latch
from modelcheck.limits import (
    STOP_EXCEPTIONS,
    Progress,
    ProgressObserver,
)
from modelcheck.results.slowdown import Cause, Effect, Slowdown
from modelcheck.results.verdict import (
    Reason,
    Result,
)
from modelcheck.runner.errors import NoNativeEngine
from modelcheck.runner.progress_log import announce_one_worker, announce_python_tier
from modelcheck.semantics.interpreter.environment import UntestedOrder
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError

if TYPE_CHECKING:
    from collections.abc import Callable

    from modelcheck.compiler.loaded_spec import LoadedSpec
    from modelcheck.engines.native.abi.bailouts import Unsupported
    from modelcheck.engines.random_walk import SimulationOptions
    from modelcheck.ir.module import Typed
    from modelcheck.runner.spec_loading import PreparedSpec

NEEDS_PYTHON: Final = "the spec is not compiled"

_MIN_NATIVE_SIMULATION_STEPS: Final = 2000
"""Below this many steps, simulating in Python is faster than compiling."""

_LLVM_RESERVE_BYTES: Final = 128 << 20
"""Address space that compiling a spec may need."""


def run_simulation(
    spec: PreparedSpec, options: SimulationOptions, observer: ProgressObserver | None = None
) -> Result:
    """Run a random simulation, natively if that is possible and worth the compile time."""
    start, program, names = time.monotonic(), spec.program, options.properties

    def remaining() -> SimulationOptions:
        return replace(options, limits=options.limits.remaining_after(time.monotonic() - start))

    from modelcheck.runner.drivers.simulation import simulate  # slow to load

    announce_python_tier(spec, observer, is_exhaustive=False)
    if options.runs * options.max_length < _MIN_NATIVE_SIMULATION_STEPS or spec.loaded.reasons:
        return simulate(program, remaining(), observer)
    if refined := [r for r in program.module.refinements if names is None or r.name in names]:
        fix = "select other claims with `--property`"
        cause = Cause("compiled simulation checks no refinement", fix, refined[0].function.span)
    elif unavailable := native_unavailable_reason():
        cause = Cause(unavailable)
    else:
        from modelcheck.engines.native.abi.bailouts import Unsupported
        from modelcheck.runner.drivers.native_simulation import simulate_natively

        try:
            return simulate_natively(program, remaining(), EngineOptions(), observer)
        except Unsupported as unsupported:
            cause = _located_cause(unsupported, spec)
    return _in_python(simulate(program, remaining(), observer), cause)


def first_compiled_module(spec: PreparedSpec) -> Typed:
    """Return `spec` with the capacities that the native engine starts with."""
    from modelcheck.engines.native.capacities.widening import Capacities  # slow to load

    return Capacities(spec.program).module


def llvm_text(spec: PreparedSpec) -> str:
    """Return the unoptimised LLVM IR of `spec`.

    Raises: `ConfigError` (MC303) if it cannot be compiled.
    """
    reason = native_unavailable_reason()
    if reason is None:
        from modelcheck.engines.native.abi.bailouts import Unsupported
        from modelcheck.engines.native.codegen.entry_points import compile_actions, compile_claims

        try:
            module = first_compiled_module(spec)
            return "\n".join(map(str, (compile_actions(module), compile_claims(module))))
        except Unsupported as unsupported:
            reason = unsupported.message

    hint = "choose another stage, such as `--stage normal`"
    raise ConfigError(NoNativeEngine(spec.spec, reason, hint))


def preload_engines() -> None:
    """Import the engines and LLVM once, so that forked children need not; it starts no thread."""
    import_module("modelcheck.runner.drivers.python")
    import_module("modelcheck.runner.cross_check.comparison")
    import_module("modelcheck.runner.dead_code.finder")
    if native_unavailable_reason() is None:
        import_module("modelcheck.runner.drivers.native")
        import_module("modelcheck.engines.native.jit.ir_modules")
        import_module("modelcheck.liveness.native.checker")
        import_module("modelcheck.liveness.native.entry_points")
        import_module("modelcheck.traces.native_shortest")
        build_id()


def native_unavailable_reason() -> str | None:
    """Return why the native engine cannot run on this machine, or `None` if it can."""
    if sys.byteorder != "little" or sys.maxsize < 1 << 62:
        return "compiled code needs a 64-bit little-endian processor"
    try:
        import_module("array")  # load it for the Python engine before LLVM takes the memory
        binding = import_module("llvmlite.binding")
        import_module("modelcheck.engines.native.llvm.binding").check_api()
        binding.initialize_native_target()  # loads the library
        Region(_LLVM_RESERVE_BYTES)  # probe: LLVM aborts the process if it runs out of memory
    except ModuleNotFoundError as error:
        if str(error.name).partition(".")[0] == "llvmlite":
            return "llvmlite is not installed"
        return f"llvmlite cannot be used here: {error}"
    except MemoryError:
        return "there is too little memory for LLVM"
    except Exception as error:  # noqa: BLE001  # a broken installation may raise anything
        return f"llvmlite cannot be used here: {str(error).partition('. ')[0]}"
    return None


def select_engine_and_search(
    spec: PreparedSpec,
    options: Options,
    engine_options: EngineOptions,
    observer: ProgressObserver | None,
) -> Result:
    """Search natively if the options and the spec allow it, or else fall back to Python."""
    start = time.monotonic()

    def remaining() -> Options:  # loading an engine takes time too
        return replace(options, limits=options.limits.remaining_after(time.monotonic() - start))

    # The verdicts of `needs_fairness` contain lassos under other fairness, which are not replayed.
    accelerator, obstacles = (
        (None, ()) if options.needs_fairness else find_accelerator(spec, engine_options)
    )
    if accelerator:
        from modelcheck.runner.accelerator.tier_trial import try_tier  # seldom needed

        if options.tier_trial_steps and (
            found := try_tier(spec, accelerator, remaining(), engine_options)
        ):
            return found
        from modelcheck.runner.accelerator.search import search_accelerated  # loads LLVM

        def on_tier(own: Options) -> Result:
            if engine_options.is_compressed:  # Even packed states have filled the memory.
                from modelcheck.runner.drivers.python import empty_result  # slow to load

                return replace(empty_result(spec.program, own, Reason.MEMORY), note=NEEDS_PYTHON)
            require_engine(spec, engine_options)
            announce_python_tier(spec, observer, is_exhaustive=True)
            return _search_in_python(
                spec, lambda: replace(own, limits=remaining().limits), engine_options, observer
            )

        return search_accelerated(spec, accelerator, remaining(), engine_options, observer, on_tier)
    if obstacles and engine_options.engine is Engine.NATIVE:
        spec = replace(spec, loaded=replace(spec.loaded, reasons=obstacles))
    require_engine(spec, engine_options)
    if spec.loaded.reasons and engine_options.is_sharded:
        return _not_sharded(spec, options, observer)
    announce_python_tier(spec, observer, obstacles, is_exhaustive=True)
    # A prover asks for Python only to save time, but that would try one order of each site.
    prefers_python = (
        engine_options.engine is Engine.PYTHON and not spec.loaded.module.has_order_sites
    )
    if prefers_python or spec.loaded.reasons:
        result = _search_in_python(spec, remaining, engine_options, observer)
        return replace(result, obstacles=obstacles)
    unavailable = native_unavailable_reason()
    outcome = unavailable or _try_native_engine(spec, remaining, engine_options, observer)
    if isinstance(outcome, Result):
        return outcome
    cause = fallback_cause(outcome, spec, engine_options)
    if engine_options.is_sharded:
        return _in_python(_not_sharded(spec, options, observer), cause)
    result = _search_in_python(spec, remaining, engine_options, observer)
    return _in_python(result, cause, loses_symmetry=_uses_symmetry(spec, engine_options))


def find_accelerator(
    spec: PreparedSpec, engine_options: EngineOptions
) -> tuple[LoadedSpec | None, tuple[Diagnostic, ...]]:
    """Return the accelerator of a spec, if this search can use one, and what prevents it."""
    if spec.loaded.order_limits is None or spec.transformed is not None:
        return None, ()
    is_external = engine_options.is_sharded and not engine_options.is_compressed
    if engine_options.engine is Engine.PYTHON or is_external or native_unavailable_reason():
        return None, ()
    from modelcheck.compiler.accelerator import compile_accelerator  # seldom needed
    from modelcheck.compiler.tiers import without_generated_names

    try:
        with current_latch().shield(is_on=False):
            return compile_accelerator(spec.loaded, keeps_counts=engine_options.keeps_counts), ()
    except STOP_EXCEPTIONS:
        raise
    except SpecError as error:
        return None, tuple(without_generated_names(error.diagnostics, spec.loaded.file))
    except Exception:  # noqa: BLE001  # As in `select_tier`: CPython can still run the spec.
        return None, ()


def require_engine(spec: PreparedSpec, engine_options: EngineOptions) -> None:
    """Raise `SpecError` if the native engine is required for a spec outside the compiled subset."""
    if engine_options.engine is Engine.NATIVE:
        from modelcheck.compiler.tiers import require_compiled  # slow to load

        if engine_options.is_sharded and not engine_options.is_compressed:
            require_compiled(spec.loaded, "`--store` or `--cluster`")
        # The accelerator has given up, so plain `mc check` would use the Python engine.
        require_compiled(replace(spec.loaded, order_limits=None), "`--engine native`")


def fallback_cause(
    obstacle: str | Unsupported, spec: PreparedSpec, engine_options: EngineOptions
) -> Cause:
    """Return why the Python engine takes over.  Raises: `ConfigError` (MC303) if it may not."""
    if engine_options.engine is Engine.NATIVE:
        if isinstance(obstacle, str):
            raise ConfigError(NoNativeEngine(spec.spec, obstacle))
        hints = () if obstacle.hint is None else (obstacle.hint,)
        raise ConfigError(NoNativeEngine(spec.spec, obstacle.message, *hints))
    return Cause(obstacle) if isinstance(obstacle, str) else _located_cause(obstacle, spec)


def _not_sharded(spec: PreparedSpec, options: Options, observer: ProgressObserver | None) -> Result:
    """Return an inconclusive result, because only compiled code runs on shards."""
    from modelcheck.liveness.checker import unchecked_liveness_result
    from modelcheck.liveness.result import merge_results
    from modelcheck.runner.drivers.python import empty_result  # slow to load

    if observer is not None and options.remains is None:
        why = "is not compiled, so it cannot use"
        if spec.loaded.order_limits is not None:
            why = "may depend on an iteration order, so it cannot use"
        elif spec.loaded.options.has_misspeculated:
            why = "has a step that is not compiled, so it cannot use"
        note = f"{spec.loaded.module.name} {why} `--store` or `--cluster`; check it without them"
        observer(Progress(0, 0, 0, 0, 0.0, note))
    reason = Reason.NOT_SHARDED
    liveness = unchecked_liveness_result(spec.program.module, options.properties, reason)
    return merge_results(empty_result(spec.program, options, reason), liveness)


def _located_cause(unsupported: Unsupported, spec: PreparedSpec) -> Cause:
    """Return the cause, at `@init` if it has no line of its own."""
    unsupported.set_span(spec.program.module.init.span)
    return unsupported.cause


def _uses_symmetry(spec: PreparedSpec, engine_options: EngineOptions) -> bool:
    from modelcheck.engines.symmetry_group import symmetry_group  # slow to load

    return engine_options.uses_symmetry and symmetry_group(spec.program.module).order > 1


def _in_python(result: Result, cause: Cause, *, loses_symmetry: bool = False) -> Result:
    effects = (Effect.PYTHON_ENGINE, *([Effect.NO_SYMMETRY] if loses_symmetry else []))
    return replace(result, slowdowns=(Slowdown(cause, effects),))


def _search_in_python(
    spec: PreparedSpec,
    remaining: Callable[[], Options],
    engine_options: EngineOptions,
    observer: ProgressObserver | None,
) -> Result:
    from modelcheck.runner.drivers.python import explore  # slow to load

    if spec.loaded.module.has_order_sites:  # The class runs in one order.
        raise UntestedOrder
    announce_one_worker(engine_options.workers, observer)
    result, description = explore(spec.program, remaining(), observer), spec.loaded.description
    if description is None:
        return result
    return replace(result, has_untried_orders=description.control.has_reversed_set)


def _try_native_engine(
    spec: PreparedSpec,
    remaining: Callable[[], Options],
    engine_options: EngineOptions,
    observer: ProgressObserver | None,
) -> Result | Unsupported:
    """Return the result, or the reason why the native engine cannot run the spec."""
    # Imported here so that the Python engine does not pay for loading LLVM.
    from modelcheck.engines.native.abi.bailouts import Unsupported
    from modelcheck.engines.native.search.initial_states import INVALID_INITIAL_STATE
    from modelcheck.runner.drivers import native

    try:
        return native.explore(spec.program, remaining(), engine_options, observer)
    except Unsupported as unsupported:
        if unsupported.reason == INVALID_INITIAL_STATE:
            # Both engines compute initial states in Python; let the Python engine report the error.
            cause = replace(_located_cause(unsupported, spec), is_error=True)
            return _in_python(_search_in_python(spec, remaining, engine_options, observer), cause)
        return unsupported
