"""Random processes with exceptions, `with`, faults, and `yield from` inside expressions.

Every loop and fault is bounded, and every statement is hashed into the field `log`. Each program
uses a random subset of the features (Groce et al., "Swarm testing"), so that many compile.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass, replace
from itertools import count
from typing import Final

from fuzz.source.draw import Lines, RandomSource, indented

CATCH_ALL: Final = "self.caught = True"
"""A program with this statement has a handler for everything but `Cancelled`."""

_HEADER: Final = """\
from contextlib import suppress
from dataclasses import dataclass

from modelcheck import Cancelled, Spec, Steps, action, oneof, process, require

class Fault(Exception): ...
class Timeout(Fault): ...
class Refused(Fault): ...
class Other(Exception): ...
class Both(Timeout, Other): ...
"""
_GATE: Final = """
@dataclass
class Gate:
    uses: int = 0

    def enter(self, by: int) -> Steps[int]:
        try:
            yield "gate"
            self.uses = (self.uses * 3 + by) % 7
            if self.uses == 2:
                raise Refused
            return self.uses % 3
        finally:
            self.uses = (self.uses + 1) % 7

    def __enter__(self) -> int:
        self.uses = (self.uses * 2 + 1) % 7
        return self.uses % 3

    def __exit__(self, kind: object, value: object, traceback: object) -> None:
        self.uses = (self.uses + 3) % 7
"""
_FILTER: Final = """
@dataclass
class Filter:
    exits: int = 0

    def __enter__(self) -> None:
        if self.exits == 2:
            raise Refused

    def __exit__(self, kind: object, value: object, traceback: object) -> bool:
        self.exits = (self.exits * 3 + (1 if kind is None else 2)) % 7
        if kind is Refused:
            raise Other
        return isinstance(value, Timeout)
"""
_LIBRARY: Final = "from modelcheck.components import "
_MEMBERS: Final = {
    "cells": ("", "cells: list[int] = [0, 1, 2]"),
    "table": ("", "table: dict[int, int] = {0: 1, 2: 0}"),
    "gates": (_GATE, "gates: dict[int, Gate] = {0: Gate(), 1: Gate(1)}"),
    "filter": (_FILTER, "filter: Filter = Filter()"),
    "lock": (_LIBRARY + "Lock", "lock: Lock = Lock()"),
    "permits": (_LIBRARY + "Semaphore", "permits: Semaphore = Semaphore(2)"),
    "queue": (_LIBRARY + "Queue", "queue: Queue[int] = Queue(2)"),
    "throws": ("", "throws: int = 0"),
    "caught": ("", "caught: bool = False"),
    "mix": ("", "def mix(self, p: int, q: int) -> int:\n    return (2 * p + q) % 3"),
}
"""What the module and the class must declare if the program uses an attribute."""

_RAISED: Final = ("Timeout", "Timeout", "Refused", "Other", "Both", "Fault")
_ODDS: Final = {
    "expressions": 2,
    "with": 2,
    "fields": 3,
    "library": 4,
    "plain": 2,
    "faults": 2,
    "throw": 3,
    "implicit": 4,
    "objects": 5,
    "references": 8,
    "rare": 4,
    "escapes": 5,
}
"""One program in so many has each feature."""

# In a template, `#` is an integer from 0 to 2, `?` is a condition, and `@` is a local.
_INTEGERS: Final = (
    *("(# + 2 * #) % 3", "(# if ? else #)", "(# or #)", "(# and #)", "(@ := #)", "(@ := #)"),
    *("int(?)", "max(#, #)", "self.cells[#]", "self.mix(#, #)", "self.mix(q=#, p=#)", "-(#) % 3"),
)
_RARE_INTEGERS: Final = (
    *("(#, #)[(#) % 2]", "[#, #, #][#]", "len({#, #})", "{#: #, #: 1}.get(#, 0)"),
    *("sum(self.cells[#:#]) % 3", "sum(k + x for k in (#, #)) % 3", "[*self.cells, #][#]"),
    *("int(f'{#}{#}') % 3", "self.mix(*[#], q=#)", "self.cells.count(#) % 3"),
    *("(self.cells + [#])[#]", "[k for k in (#, #)][1]"),
)
_FAILING_INTEGERS: Final = ("self.table[#]", "2 // (#)", "(1, 0)[#]", "z", "(z := #)")
_CONDITIONS: Final = ("# <= # < #", "(? and ?)", "(? or ?)", "(not ?)", "# in (#, #)")
_STATEMENTS: Final = (
    *("@ = #", "@ = #", "self.a = #", "self.a = #", "self.log += #", "x += #; x %= 3"),
    *("self.cells[#] = #", "x, self.a = #, #", "@ = self.a = #", "require(? or ?)"),
)
_RARE_STATEMENTS: Final = (
    *("self.cells[#] //= 1 + #", "x, self.cells[#] = #, #", "self.cells = [#, #, #]"),
    *("assert # < 3, #", "_ = #", "self.table[#] = #"),
)
_FAILING_STATEMENTS: Final = ("del self.table[#]", "assert ?", "z = #", "x, y = self.cells[#:]")


@dataclass(frozen=True)
class _Scope:
    """`calls` are the templates of the helpers that may be called."""

    calls: tuple[str, ...]
    may_yield: bool = True
    has_result: bool = True
    depth: int = 0
    is_in_loop: bool = False
    is_in_handler: bool = False
    errors: tuple[str, ...] = ()


class _Generator:
    def __init__(self, draw: RandomSource) -> None:
        self._draw, self._numbers, self._budget, self._calls = draw, count(1), 0, 0
        self._features = {name for name, odds in _ODDS.items() if draw.one_in(odds)}

    def _given(self, feature: str, *options: str) -> tuple[str, ...]:
        return options if feature in self._features else ()

    # --- Expressions

    def _fill(self, template: str, scope: _Scope, depth: int = 0) -> str:
        def part(match: re.Match[str]) -> str:
            options = {"#": self._integers, "?": self._conditions, "@": lambda *_: "xy"}
            text = self._fill(self._draw.pick(options[match[0]](scope, depth)), scope, depth + 1)
            # Python forbids these nestings.
            is_invalid = ("f'" in template and re.search("['{]", text)) or (
                " for " in template and ":=" in text
            )
            return "y" if is_invalid else text

        return re.sub("[#?@]", part, template)

    def _integers(self, scope: _Scope, depth: int) -> tuple[str, ...]:
        draw, is_rich = self._draw, "expressions" in self._features
        if scope.calls and self._calls > 0 and (is_rich or not depth) and draw.one_in(3):
            self._calls -= 1
            return scope.calls
        if "implicit" in self._features and depth < 3 and draw.one_in(5):
            return _FAILING_INTEGERS
        if is_rich and depth < 2 and draw.one_in(2 + depth):
            return _INTEGERS + self._given("rare", *_RARE_INTEGERS)
        return "x", "y", "self.a", "self.log % 3", str(draw.number(0, 2))

    def _conditions(self, _scope: _Scope, depth: int) -> tuple[str, ...]:
        nested = self._given("expressions", *_CONDITIONS) if depth < 2 else ()
        return "oneof(bool)", "oneof(bool)", "# != 1", "# <= #", "self.log % 2 == 0", *nested

    def _classes(self) -> str:
        return self._draw.pick(
            (
                *("Timeout", "Fault", "Fault", "Other", "Refused, Other"),
                *self._given("faults", "Cancelled", "Cancelled", "Cancelled, Timeout"),
                *self._given("implicit", "KeyError", "LookupError", "ArithmeticError, NameError"),
                *self._given("implicit", "Exception", "BaseException", "AssertionError, Fault"),
            )
        )

    # --- Statements

    def _log(self, scope: _Scope) -> str:
        errors = [
            f" + int(isinstance({name}, Timeout)) + len({name}.args)" for name in scope.errors
        ]
        read = self._draw.pick(("", "", " + x", " + y", *errors * 3))
        return f"self.log = (self.log * 5 + {next(self._numbers)}{read}) % 1009"

    def _block(self, header: str, scope: _Scope) -> Lines:
        inner = replace(scope, depth=scope.depth + 1)
        body = self._statements(inner, self._draw.number(1, 2))
        return [self._fill(header, scope), *indented(body)]

    def _statements(self, scope: _Scope, length: int) -> Lines:
        lines: Lines = []
        for _ in range(length if self._budget > 0 else 1):
            self._budget -= 1
            options: list[Callable[[_Scope], Lines]] = [self._simple, self._simple, self._raise]
            options += [self._yield] * 4 * scope.may_yield + [self._jump] * min(2, scope.depth)
            if self._budget > 0 and scope.depth < 4:
                options += [self._try] * 6 + [self._loop, self._loop, self._branch]
                options += [self._with] * 3 * ("with" in self._features)
            lines += [] if self._draw.one_in(6) else [self._log(scope)]
            lines += self._draw.pick(options)(scope)
            if lines[-1].startswith(("raise", "return", "break", "continue")):
                break
        return lines

    def _simple(self, scope: _Scope) -> Lines:
        options = _STATEMENTS + self._given("rare", *_RARE_STATEMENTS)
        options += self._given("implicit", *_FAILING_STATEMENTS)
        options += self._given("references", "self.gates[(#) % 2] = Gate(#)") * 4
        return self._fill(self._draw.pick(options), scope).split("; ")

    def _yield(self, scope: _Scope) -> Lines:
        options = (*[f'yield "at{next(self._numbers)}"'] * 4, 'yield "go on"', 'yield f"try {x}"')
        options += self._given(
            "library", "yield from self.queue.put(#); y = yield from self.queue.get()"
        )
        options += self._given("references", 'g = self.gates[0]; yield "hold"; g.uses = #') * 2
        if scope.calls and self._calls > 0 and self._draw.one_in(2):
            self._calls -= 1
            options = tuple(prefix + call for prefix in ("", "@ = ") for call in scope.calls)
        return self._fill(self._draw.pick(options), scope).split("; ")

    def _sometimes(self, statement: str, scope: _Scope) -> Lines:
        lines = (
            [statement] if scope.depth and self._draw.one_in(3) else ["if ?:", f"    {statement}"]
        )
        return [self._fill(line, scope) for line in lines]

    def _raise(self, scope: _Scope) -> Lines:
        name = self._draw.pick(_RAISED + self._given("faults", "Cancelled"))
        options = [
            name,
            f"{name}()",
            f'{name}("why")',
            *scope.errors,
            *[""] * 4 * scope.is_in_handler,
        ]
        options += self._given("rare", f"{name}(#)", f"{name} from None")
        options += [f"{name} from {cause}" for cause in scope.errors]
        return self._sometimes(f"raise {self._draw.pick(options)}".strip(), scope)

    def _jump(self, scope: _Scope) -> Lines:
        if self._draw.one_in(2 + 2 * scope.is_in_loop):
            return self._raise(scope)
        jumps = ["return #" if scope.has_result else "return"]
        return self._sometimes(
            self._draw.pick(jumps + ["break", "continue"] * scope.is_in_loop), scope
        )

    def _branch(self, scope: _Scope) -> Lines:
        if self._draw.one_in(4):
            guard = self._fill("?", replace(scope, calls=()))  # `yield from` is refused there
            first = self._draw.pick(("case 0:", f"case 0 | 1 if {guard}:"))
            cases = self._block(first, scope) + self._block("case _:", scope)
            return [self._fill("match #:", scope), *indented(cases)]
        return self._block("if ?:", scope) + self._block(
            self._draw.pick(("else:", "elif ?:")), scope
        )

    def _loop(self, scope: _Scope) -> Lines:
        inner, counter = replace(scope, is_in_loop=True), f"n{scope.depth}"
        if self._draw.one_in(4):
            plain = tuple(call for call in scope.calls if "yield" not in call)
            inner = replace(inner, may_yield=False, calls=plain)
        headers = ("for @ in range(2):", "for @ in (#, #):", "for _ in range(#):")
        headers += (f"while ({counter} := {counter} + 1) < 3{self._draw.pick(('', ' and ?'))}:",)
        lines = self._block(self._draw.pick(headers), inner)
        lines += self._block("else:", scope) if self._draw.one_in(4) else []
        return [f"{counter} = 0"] * lines[0].startswith("while") + lines

    def _try(self, scope: _Scope) -> Lines:
        draw, lines = self._draw, self._block("try:", scope)
        if draw.one_in(2) and not re.match(" {4}(raise|return|break|continue)", lines[-1]):
            lines += indented(self._raise(scope))
        for left in reversed(range(handlers := draw.pick((0, 0, 1, 1, 1, 2)))):
            header, inner = f"except ({self._classes()}):", replace(scope, is_in_handler=True)
            if "objects" in self._features and draw.with_high_probability():
                inner = replace(inner, errors=(*scope.errors, f"error{scope.depth}"))
                header = f"{header[:-1]} as {inner.errors[-1]}:"
            elif "implicit" in self._features and not left and draw.one_in(8):
                header = "except:"
            lines += self._block(header, inner)
            if draw.one_in(5) and not re.match(" {4}(return|break|continue)", lines[-1]):
                lines.append("    raise")  # After a jump, it would be refused as unreachable.
        lines += self._block("else:", scope) if handlers and draw.one_in(4) else []
        cleanup = replace(scope, is_in_handler=False)  # a bare `raise` is refused there
        return lines + (self._block("finally:", cleanup) if not handlers or draw.one_in(3) else [])

    def _with(self, scope: _Scope) -> Lines:
        items = (f"suppress({self._classes()})", "self.gates[(#) % 2]", "self.gates[0] as @")
        items += self._given("objects", "self.filter") * 3
        if scope.may_yield:
            locks = (f"(yield from self.{name}.acquire())" for name in ("lock", "permits"))
            items += self._given("library", *locks) * 3
        chosen = (self._draw.pick(items) for _ in range(1 + self._draw.one_in(4)))
        return self._block(f"with {', '.join(chosen)}:", scope)

    # --- Whole specs

    def _body(self, scope: _Scope, budget: int) -> Lines:
        self._budget, self._calls = budget, 1 + budget // 3
        lines = self._statements(scope, self._draw.number(1, 2) + (not scope.has_result))
        if scope.may_yield and not any("yield" in line for line in lines):
            lines.insert(0, f'yield "at{next(self._numbers)}"')
        unassigned = self._given("implicit", "if x == 1:", "    z = 2")
        return [f"y = {self._draw.number(0, 2)}", *unassigned, *lines, self._log(scope)]

    def _process(self, calls: tuple[str, ...]) -> Lines:
        draw, is_family = self._draw, self._draw.one_in(5)
        body = self._body(_Scope(calls, has_result=False), draw.number(3, 8))
        body.insert(0, "x = i" if is_family else "x = 1")
        # An exception that is thrown at "start" escapes.
        if "escapes" not in self._features:
            classes = "Exception" if "implicit" in self._features else "(Fault, Other)"
            body = ["try:", *indented(body), f"except {classes}:", f"    {CATCH_ALL}"]
        faults = ("cancels=1", "cancels=1", "cancels=2", "cancels=1, crashes=1", "restarts=1")
        options = ", ".join(("range(2)",) * is_family + self._given("faults", draw.pick(faults)))
        lines = [f"@process({options})" if options else "@process"]
        lines += [f"def work(self{', i: int' * is_family}) -> Steps:", *indented(body)]
        if "throw" in self._features:
            handle = "self.work[1]" if is_family else "self.work"
            error = draw.pick((*_RAISED, "Cancelled", "Timeout()", 'Other("why")'))
            body = [f'require(self.throws < {draw.number(1, 2)} and not {handle}.at("start"))']
            body += ["self.throws += 1", f"{handle}.throw({error})", "self.a = self.log % 3"]
            if draw.one_in(3):
                return [
                    *lines,
                    "@process",
                    "def timer(self) -> Steps:",
                    *indented([*body, 'yield "rest"']),
                ]
            lines += ["@action(fault=True)", "def interrupt(self) -> None:", *indented(body)]
        return lines

    def program(self) -> str:
        calls: tuple[str, ...] = ()
        helpers: dict[str, Lines] = {}
        for name in (*self._given("plain", "check", "verify"), "inner", "outer"):
            yields = name in ("inner", "outer")
            if name == "inner":
                calls += self._given("fields", "(yield from self.gates[(#) % 2].enter(#))")
            scope = _Scope(calls, may_yield=yields)
            body = self._body(scope, self._draw.number(1, 3))
            body += [] if yields else self._raise(scope)
            header = f"def {name}(self, x: int) -> {'Steps[int]' if yields else 'int'}:"
            helpers[name] = [header, *indented([*body, self._fill("return #", scope)])]
            calls += (f"(yield from self.{name}(#))" if yields else f"self.{name}(#)",)
        lines, module = self._process(calls), [_HEADER]
        members = {name: ("", "\n".join(body)) for name, body in reversed(helpers.items())}
        for name, (declaration, member) in (members | _MEMBERS).items():
            if any(f"self.{name}" in line for line in lines):
                module, lines = module + declaration.splitlines(), member.splitlines() + lines
        lines = ["log: int = 0", "a: int = 0", *lines]
        return "\n".join([*module, "", "class Base(Spec):", *indented(lines), ""])


def random_unwinding_program(draw: RandomSource) -> str:
    """Return the text of a file with the spec `Base`."""
    return _Generator(draw).program()
