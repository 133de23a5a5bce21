"""Find and check the driver's method for each action of its spec."""

from __future__ import annotations

import inspect
import os
from collections.abc import Collection
from dataclasses import dataclass
from typing import Final, get_args, get_origin

from modelcheck.explicit.model import INIT_ACTION, ActionInfo, Signature
from modelcheck.lang import Spec
from modelcheck.source.spelling import did_you_mean
from modelcheck.testing.driving.driver import REFUSES, Drives
from modelcheck.testing.driving.errors import DriverError, driver_error
from modelcheck.testing.driving.graph import START

CHOICES: Final = "choices"
_RESERVED: Final = frozenset({START, "state", "stop", "elements", "parameters"})


@dataclass(frozen=True)
class Method:
    """A driver's method; `refusals` is `None` without `@refuses`."""

    name: str
    takes_choices: bool
    refusals: tuple[type[Exception], ...] | None


def spec_of(driver: type) -> type[Spec]:
    """Return the `S` of the nearest base `Drives[S]`.  Raises: `DriverError`."""
    for cls in driver.__mro__:
        for base in vars(cls).get("__orig_bases__", ()):
            origin: object = get_origin(base)
            if Drives in getattr(origin, "__mro__", ()):
                for each in get_args(base):
                    if isinstance(each, type) and issubclass(each, Spec):
                        return each
    fix = f"declare it as `class {driver.__name__}(Drives[YourSpec])`, with the spec's class"
    raise error_at(driver, f"`{driver.__name__}` names no spec", fix)


def find_methods(driver: type, signature: Signature, exclude: Collection[str]) -> dict[int, Method]:
    """Return the methods for `INIT_ACTION` and the actions not in `exclude`, by index.

    Raises: `DriverError` if one is missing or has other parameters.
    """
    names = [each.name for each in signature.actions]
    for name in exclude:
        if name not in names:
            fix = did_you_mean(name, names) or f"name one of {', '.join(names)}"
            raise error_at(driver, f"`exclude` has `{name}`, which is not an action", fix)
    wanted = {INIT_ACTION: (START, ActionInfo(START))} | {
        index: (_method_name(each.name), each)
        for index, each in enumerate(signature.actions)
        if each.name not in exclude
    }
    _check_none_missing(driver, [*wanted.values(), ("state", ActionInfo("state"))])
    return {index: _describe(driver, name, action) for index, (name, action) in wanted.items()}


def _method_name(action: str) -> str:
    return f"do_{action}" if action in _RESERVED else action.replace(".", "_")


def _declaration(name: str, action: ActionInfo) -> str:
    return f"`def {name}({', '.join(('self', *action.parameters))})`"


def _check_none_missing(driver: type, wanted: list[tuple[str, ActionInfo]]) -> None:
    abstract: Collection[str] = getattr(driver, "__abstractmethods__", ())
    missing = [
        (name, action)
        for name, action in wanted
        if name in abstract or not callable(getattr(driver, name, None))
    ]
    if not missing:
        return
    names = ", ".join(f"`{name}`" for name, _ in missing)
    fix = f"add {', '.join(_declaration(*each) for each in missing)}"
    if actions := [action.name for name, action in missing if name not in _RESERVED]:
        fix += f", or pass `exclude={actions}` to `drive`"
    raise error_at(driver, f"`{driver.__name__}` has no method {names}", fix)


def _describe(driver: type, name: str, action: ActionInfo) -> Method:
    function = getattr(driver, name)
    signature = inspect.signature(function)
    takes_choices = CHOICES in signature.parameters and CHOICES not in action.parameters
    is_unbound = inspect.isfunction(inspect.getattr_static(driver, name))
    arguments = ("self", *action.parameters) if is_unbound else action.parameters
    try:
        bound = signature.bind(*arguments, **({CHOICES: ()} if takes_choices else {}))
    except TypeError:
        is_valid = False
    else:  # Other names are fine, but the action's names in another order are a mistake.
        pairs = (each for each in bound.arguments.items() if isinstance(each[1], str))
        is_valid = all(own == given for own, given in pairs if own in action.parameters)
    if not is_valid:
        cause = f"`{driver.__name__}.{name}` has the wrong parameters"
        raise error_at(function, cause, f"write {_declaration(name, action)}")
    return Method(name, takes_choices, getattr(function, REFUSES, None))


def error_at(definition: object, cause: str, fix: str) -> DriverError:
    """Return an error that starts with the file and line of a class or function, if known."""
    if inspect.isclass(definition) or inspect.isfunction(definition):
        try:
            path, line = inspect.getfile(definition), inspect.getsourcelines(definition)[1]
            return driver_error(f"{os.path.relpath(path)}:{line}: {cause}", fix)
        except (OSError, TypeError, ValueError):
            pass
    return driver_error(cause, fix)
