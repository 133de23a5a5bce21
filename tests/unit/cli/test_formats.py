"""The table of renderers, whose entries the type checker cannot see."""

from __future__ import annotations

from inspect import Parameter, signature
from pkgutil import resolve_name
from typing import get_args

from modelcheck import formats
from modelcheck.api.result import Form
from modelcheck.formats import FORMATS, OUTCOME, Renderers

TABLES = [value for value in vars(formats).values() if isinstance(value, Renderers)]


def required_arguments(renderer: str) -> set[str]:
    """Return the parameters after the first that have no default."""
    _, *others = signature(resolve_name(renderer)).parameters.values()
    return {parameter.name for parameter in others if parameter.default is Parameter.empty}


def test_every_renderer_exists_and_needs_only_the_arguments_that_it_is_offered() -> None:
    assert TABLES
    for table in TABLES:
        for renderer in table.results.values():
            assert required_arguments(renderer) <= {"options"}, renderer
        for renderer in table.no_verdicts.values():
            assert required_arguments(renderer) <= {"sources", "done"}, renderer
    for row in FORMATS.values():
        assert required_arguments(row.no_verdict) <= {"sources"}, row
        assert row.join is None or required_arguments(row.join) <= {"subject"}, row


def test_every_format_can_report_that_there_is_no_verdict() -> None:
    assert {form for table in TABLES for form in table.results} == set(FORMATS)


def test_every_format_of_a_check_has_a_fallback_and_is_in_the_type_of_the_api() -> None:
    assert {*OUTCOME.choices} == {*OUTCOME.plain} == {*get_args(Form)}
