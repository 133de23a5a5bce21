"""Generate `docs/reference/python.md` from the signatures and docstrings of the public API."""

from __future__ import annotations

import inspect
from typing import Final

import modelcheck as public
from modelcheck import api, testing
from modelcheck.api import classify_result, conform_result, errors, result, state
from modelcheck.testing import plugin
from support.documents.docstrings import bullet, definition, section, signature

_HEAD: Final = """# Python API and pytest plugin

<!-- `pytest tests/docs/test_python_page.py --update-golden`
generates this page from the docstrings of `modelcheck` and `modelcheck.testing`. -->
"""

SECTIONS: Final = {
    "Checking a spec": (
        *(public.check, public.CheckResult, result.Claim, result.Cover, result.Run, result.Step),
        *(public.CheckError, errors.Finding),
    ),
    "Stepping through a spec": (
        *(public.load, public.Model, public.State),
        *(state.EnabledStep, state.DisabledAction, public.StepError),
    ),
    "Checking logs": (
        *(public.conform, public.ConformResult, conform_result.LogResult),
        *(public.classify, public.ClassifyResult, classify_result.HistoryResult),
    ),
    "Recording a run": (testing.Recorder,),
    "Driving an implementation": (
        *(testing.drive, testing.Drives, testing.refuses, testing.transitions, testing.hypothesis),
        *(testing.DriveFailure, testing.DriverError, testing.UnreachedWarning),
    ),
}


def render_python_page() -> str:
    blocks = [_HEAD, f"{inspect.getdoc(api)}\n"]
    for title, subjects in SECTIONS.items():
        blocks += [f"## {title}\n", *map(_section, subjects)]
    blocks += ["## Specs as tests\n", f"{inspect.getdoc(plugin)}\n"]
    return "\n".join(blocks)


def _section(subject) -> str:
    if subject.__module__ == testing.__name__:  # It names a module in which it is not defined.
        return f"### `{subject.__name__}`\n\n{inspect.getdoc(subject)}\n"
    text = section(subject, level=3)
    if subject is not testing.Recorder:  # the only class that users construct
        return text
    call = signature(definition(subject.__init__)).replace("__init__", subject.__name__)
    return text.replace("\n\n- `", f"\n\n{bullet(call, inspect.getdoc(subject.__init__))}- `", 1)
