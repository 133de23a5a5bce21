"""Diagnostics for source files, imports and parameter overrides."""

from __future__ import annotations

from typing import ClassVar, Final

from modelcheck.source.diagnostic import Diagnostic


class UnreadableFile(Diagnostic):
    """A path on the command line is not a readable Python file."""

    code: ClassVar[str] = "MC101"
    message_template: ClassVar[str] = "`{path}` {problem}"
    help_template: ClassVar[str] = "{advice}"

    path: str
    problem: str
    advice: str


class FolderWithoutSpecs(Diagnostic):
    """No file in a folder defines a spec."""

    code: ClassVar[str] = "MC102"
    message_template: ClassVar[str] = "no file in `{path}` has a class that derives from `Spec`"
    help_template: ClassVar[str] = "pass a folder that contains specs; hidden folders are skipped"

    path: str


class UnknownClass(Diagnostic):
    """The class after `::` is not a spec of the file."""

    code: ClassVar[str] = "MC103"
    message_template: ClassVar[str] = "`{path}` has no spec `{name}`; it has {present}"
    help_template: ClassVar[str] = "{advice}"

    path: str
    name: str
    present: str
    advice: str


class InvalidSyntax(Diagnostic):
    """The file is not valid Python."""

    code: ClassVar[str] = "MC104"
    message_template: ClassVar[str] = "syntax error: {why}"
    help_template: ClassVar[str] = "{advice}"

    why: str
    advice: str = "fix the syntax here, or just before"


class NoSpec(Diagnostic):
    """A file has no spec to check."""

    code: ClassVar[str] = "MC105"
    message_template: ClassVar[str] = "`{path}` {problem}"
    help_template: ClassVar[str] = "{advice}"

    path: str
    problem: str
    advice: str = "write `class Name(Spec):` with fields, an @init and @action methods"


class SeveralSpecs(Diagnostic):
    """A file has several specs that are not variants, and the command selects none."""

    code: ClassVar[str] = "MC106"
    message_template: ClassVar[str] = "`{path}` has several specs: {names}"
    help_template: ClassVar[str] = "{advice}, or decorate the variants with @variant"

    path: str
    names: str
    advice: str


class UnknownApiName(Diagnostic):
    """A name is imported from `modelcheck` that does not exist there."""

    code: ClassVar[str] = "MC108"
    message_template: ClassVar[str] = "`{word}` is not part of the `modelcheck` API"
    help_template: ClassVar[str] = "{advice}"

    word: str
    advice: str


class FailedImport(Diagnostic):
    """An import of the spec's file fails."""

    code: ClassVar[str] = "MC109"
    message_template: ClassVar[str] = "import failed: {why}"
    help_template: ClassVar[str] = "{advice}"

    why: str
    advice: str


class FailedExecution(Diagnostic):
    """The module raises an exception on import."""

    code: ClassVar[str] = "MC110"
    message_template: ClassVar[str] = "importing this file {what}"
    help_template: ClassVar[str] = "{advice}"

    what: str
    advice: str = "module-level code runs on import; limit it to defining constants and classes"


class UnknownParameter(Diagnostic):
    """`-p` names something that the spec does not have."""

    code: ClassVar[str] = "MC111"
    message_template: ClassVar[str] = "the spec has no parameter `{name}`; it has {present}"
    help_template: ClassVar[str] = "{advice}"

    name: str
    present: str
    advice: str


class ParameterTypeMismatch(Diagnostic):
    """`-p` sets a parameter to a value of the wrong type."""

    code: ClassVar[str] = "MC112"
    message_template: ClassVar[str] = (
        "invalid value for `{name}`: expected {expected}, found {text}"
    )
    help_template: ClassVar[str] = "{advice}"

    name: str
    text: str
    expected: str
    advice: str


class InvalidSortSize(Diagnostic):
    """A sort is empty or too large."""

    code: ClassVar[str] = "MC113"
    message_template: ClassVar[str] = "`{name}` cannot have {size} elements"
    help_template: ClassVar[str] = "give it a size from 1 to {limit}: every element is instantiated"

    name: str
    size: str
    limit: int


class EachLengthMismatch(Diagnostic):
    """An `each(...)` constant does not have exactly one value per element."""

    code: ClassVar[str] = "MC114"
    message_template: ClassVar[str] = "`{name}` has {count} for the {size} of `{sort}`"
    help_template: ClassVar[str] = "give a value per element, as in `-p {name}={example}`"

    name: str
    count: str
    size: str
    sort: str
    example: str


class ImportedParameter(Diagnostic):
    """`-p` names what the spec imports from another module, where it is not a parameter."""

    code: ClassVar[str] = "MC115"
    message_template: ClassVar[str] = (
        "`{name}` is not a parameter of this spec: it is imported from `{module}`"
    )
    help_template: ClassVar[str] = "declare it there as `{name}: Final = ...`, with a literal"

    name: str
    module: str


class CyclicParameters(Diagnostic):
    """Parameters are defined in terms of each other."""

    code: ClassVar[str] = "MC116"
    message_template: ClassVar[str] = "parameters are defined in a cycle: {path}"
    help_template: ClassVar[str] = "give one of them a value, as in `-p {name}=1`"

    name: str
    path: str


class RepeatedParameter(Diagnostic):
    """A parameter is given twice."""

    code: ClassVar[str] = "MC117"
    message_template: ClassVar[str] = "`{name}` is given twice: `{first}` and `{second}`"
    help_template: ClassVar[str] = "give every parameter once"

    name: str
    first: str
    second: str


class ComputedConstant(Diagnostic):
    """`-p` names a constant that is computed."""

    code: ClassVar[str] = "MC118"
    message_template: ClassVar[str] = (
        "`{name}` is not a parameter: it is computed as `{expression}`"
    )
    help_template: ClassVar[str] = "{advice}"

    name: str
    expression: str
    advice: str


class ImportTimeout(Diagnostic):
    """Importing the module takes too long."""

    code: ClassVar[str] = "MC119"
    message_template: ClassVar[str] = "importing this file takes longer than {limit} seconds"
    help_template: ClassVar[str] = "{advice}"

    limit: str
    advice: str = "limit module-level code to defining constants and classes"


class SortWithoutSize(Diagnostic):
    """A sort has no `size`."""

    code: ClassVar[str] = "MC281"
    message_template: ClassVar[str] = "sort `{name}` has no size"
    help_template: ClassVar[str] = "add `size=`, as in `class {name}({kind}, size=2)`"

    name: str
    kind: str


class InvalidDecoratorArguments(Diagnostic):
    """A decorator of the language has invalid or missing arguments."""

    code: ClassVar[str] = "MC282"
    message_template: ClassVar[str] = "{problem}"
    help_template: ClassVar[str] = "{instead}"

    problem: str
    instead: str


class ReplacesBuiltin(Diagnostic):
    """A module monkey-patches a Python builtin."""

    code: ClassVar[str] = "MC284"
    message_template: ClassVar[str] = "importing this file replaces the builtin `{name}`"
    help_template: ClassVar[str] = "define a function with another name, and call that"

    name: str


class ReimportFailed(Diagnostic):
    """A module raises when it is re-executed with other parameters."""

    code: ClassVar[str] = "MC285"
    message_template: ClassVar[str] = (
        "`{module}` cannot be executed a second time: it raises {error}"
    )
    help_template: ClassVar[str] = (
        "move the parameters to a module that can be executed more than once"
    )

    module: str
    error: str


LOADING_DIAGNOSTICS: Final[tuple[type[Diagnostic], ...]] = (
    UnreadableFile,
    FolderWithoutSpecs,
    UnknownClass,
    InvalidSyntax,
    NoSpec,
    SeveralSpecs,
    UnknownApiName,
    FailedImport,
    FailedExecution,
    UnknownParameter,
    ParameterTypeMismatch,
    InvalidSortSize,
    EachLengthMismatch,
    ImportedParameter,
    CyclicParameters,
    RepeatedParameter,
    ComputedConstant,
    ImportTimeout,
    SortWithoutSize,
    InvalidDecoratorArguments,
    ReplacesBuiltin,
    ReimportFailed,
)
