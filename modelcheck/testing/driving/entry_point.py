"""The public `drive()` function, which makes a test of a driver."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from modelcheck.lang.lazy_annotations import signature_of
from modelcheck.testing.driving.driver import Drives, RandomRuns, TourRuns, check_count, transitions


def drive(
    driver: type[Drives[Any]],
    *,
    runs: TourRuns | RandomRuns | None = None,
    parameters: Mapping[str, object] | None = None,
    exclude: Iterable[str] = (),
    shrink_runs: int = 1000,
) -> Callable[..., None]:
    """Return a test in which a spec drives an implementation.

    Assign it at the top level of a test file: `test_shop = drive(Driver)`. `runs` is
    `transitions()`, the default, or `hypothesis()`. `parameters` are those of the model, as for
    `check`. The actions named in `exclude` are never taken, and need no method.

    After a failure, at most `shrink_runs` further runs look for a shorter one. The report says
    `every shorter sequence passed` if the spec is deterministic and they all ran, and
    `the shortest found` otherwise.

    The spec need not be compiled. It is loaded when the test runs, in the test's own process. The
    test raises `DriveFailure` if the implementation differs from the spec, and `DriverError` if it
    has no result.
    """
    __tracebackhide__ = True
    chosen = transitions() if runs is None else runs
    is_driver = Drives in getattr(driver, "__mro__", ())
    _check_type("driver", driver, is_driver, "a subclass of `Drives`")
    is_strategy = type(chosen) in (TourRuns, RandomRuns)
    _check_type("runs", runs, is_strategy, "`transitions()` or `hypothesis()`")
    is_mapping = parameters is None or hasattr(parameters, "items")
    _check_type("parameters", parameters, is_mapping, "a mapping from names to values")
    excluded = (exclude,) if isinstance(exclude, str) else tuple(exclude)
    are_names = all(type(name) is str for name in excluded)
    _check_type("exclude", exclude, are_names, "a list of the names of actions")
    check_count("shrink_runs", shrink_runs, minimum=0)

    def test(**fixtures: object) -> None:
        __tracebackhide__ = True
        from modelcheck.testing.driving.session import run_test  # Keep collection fast.

        run_test(driver, fixtures, chosen, parameters or {}, excluded, shrink_runs)

    test.__doc__ = driver.__doc__
    vars(test)["__signature__"] = signature_of(driver)  # pytest supplies these as fixtures.
    return test


def _check_type(name: str, value: object, is_valid: bool, expected: str) -> None:
    __tracebackhide__ = True
    if not is_valid:
        message = f"`{name}` is {value!r}, and must be {expected}"
        raise TypeError(message)
