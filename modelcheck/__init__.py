"""A model checker for distributed protocols that are written as typed Python classes.

`from modelcheck import *` imports the specification language.  Import `check`, `classify`,
`conform`, `load`, their result types and their exceptions by name.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

__version__ = "0.7.0"

API_MODULES = {
    "check": "check",
    "CheckError": "errors",
    "CheckResult": "result",
    "classify": "classify",
    "ClassifyResult": "classify_result",
    "conform": "conform",
    "ConformResult": "conform_result",
    "load": "model",
    "Model": "model",
    "State": "state",
    "StepError": "state",
}
"""The public names of the Python API, each with the module of `api` that defines it."""

if TYPE_CHECKING:
    from modelcheck.api.check import check as check
    from modelcheck.api.classify import classify as classify
    from modelcheck.api.classify_result import ClassifyResult as ClassifyResult
    from modelcheck.api.conform import conform as conform
    from modelcheck.api.conform_result import ConformResult as ConformResult
    from modelcheck.api.errors import CheckError as CheckError
    from modelcheck.api.model import Model as Model
    from modelcheck.api.model import load as load
    from modelcheck.api.result import CheckResult as CheckResult
    from modelcheck.api.state import State as State
    from modelcheck.api.state import StepError as StepError
    from modelcheck.lang import *  # noqa: F403  # what specs are written in
    from modelcheck.lang import Cancelled as Cancelled
    from modelcheck.lang import __all__ as __all__
    from modelcheck.lang import aliases as aliases
    from modelcheck.lang import ascending as ascending
    from modelcheck.lang import least as least
else:

    def __getattr__(name: str) -> object:
        """Import a public name on first access."""
        from importlib import import_module

        if name in API_MODULES:
            return getattr(import_module(f"modelcheck.api.{API_MODULES[name]}"), name)
        lang = import_module("modelcheck.lang")
        if name == "__all__" or name in lang.PUBLIC_NAMES:
            return getattr(lang, name)
        message = f"module {__name__!r} has no attribute {name!r}"
        raise AttributeError(message)
