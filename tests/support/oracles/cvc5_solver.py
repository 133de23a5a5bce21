"""Another solver than z3, asked for a second opinion."""

from __future__ import annotations

from importlib import import_module
from typing import Any, Final

_CVC5: Final[Any] = import_module("cvc5")  # it has no types, and mypy wants none of it


def answer_of_cvc5(script: str, most_seconds: float | None = None) -> str:
    """Give what cvc5 prints for a script in SMT-LIB 2, read to the letter of its logic.

    That is `unknown` where it takes longer than it may.
    """
    return _printed(script, most_seconds)


def read_by_cvc5(script: str) -> None:
    """Let cvc5 read a script to the letter of its logic, without an answer.

    Raises: `RuntimeError` where it is not a script.
    """
    _printed(script.replace("(check-sat)", ""))


def _printed(script: str, most_seconds: float | None = None) -> str:
    solver = _CVC5.Solver()
    if most_seconds is not None:
        solver.setOption("tlimit-per", str(round(most_seconds * 1000)))
    solver.setOption("strict-parsing", "true")
    if "(set-logic UF" in script:  # quantifiers over uninterpreted sorts
        solver.setOption("finite-model-find", "true")
    symbols = _CVC5.SymbolManager(solver.getTermManager())
    parser = _CVC5.InputParser(solver, symbols)
    parser.setStringInput(_CVC5.InputLanguage.SMT_LIB_2_6, script, "script")
    printed = ""
    while not (command := parser.nextCommand()).isNull():
        printed += str(command.invoke(solver, symbols))
    return printed.strip()
