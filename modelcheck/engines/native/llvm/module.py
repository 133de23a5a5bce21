"""LLVM types, values, basic blocks, functions and modules, printed as textual IR."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from typing import Final, NamedTuple, TypeAlias

from modelcheck.source.frozen import frozen

_ALL_BLOCKS: Final = -1


class FunctionType(NamedTuple):
    """A function signature."""

    result: Type
    arguments: tuple[Type, ...]


class Module:
    """An LLVM module: functions and global arrays."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.functions: dict[str, Function] = {}
        self.globals: dict[str, Value] = {}
        """The address of each global, by name."""
        self._definitions: list[str] = []

    # NOTE(tables): LLVM 22 assumes that the lowest bit of a value loaded from the constant array
    # [0, 1] is 1 when that bit selects between two adjacent integers. So no array is declared
    # `constant`.
    def add_global_array(
        self, name: str, array_type: Type, elements: Sequence[int], *, is_internal: bool = False
    ) -> Value:
        """Define a global array and return its address."""
        linkage = "internal global" if is_internal else "global"
        address = Value(array_type.as_pointer(), f"@{_quote_name(name)}")
        self.globals[name] = address
        value = _constant_array(array_type, elements).text
        self._definitions.append(f"{address.text} = {linkage} {array_type.text} {value}")
        return address

    def add_static_data(self, type_: Type, elements: Sequence[Operand]) -> Value:
        """Define an array of constants, and return its address as a constant of the same type."""
        name = f"@data.{len(self._definitions)}"
        values = ", ".join(f"{type_.text} {element.text}" for element in elements)
        array_type = f"[{len(elements)} x {type_.text}]"
        self._definitions.append(f"{name} = internal global {array_type} [{values}]")
        return Value(type_, f"ptrtoint (ptr {name} to {type_.text})")

    def get_or_declare(self, name: str, signature: FunctionType) -> Function:
        """Return the function `name`, declaring it as external if it is absent."""
        return self.functions.get(name) or Function(self, signature, name)

    def __str__(self) -> str:
        parts = [f"; {self.name}", *self._definitions, *map(str, self.functions.values())]
        return "\n".join([*parts, ""])


class Function:
    """An LLVM function. One without blocks is a declaration."""

    def __init__(
        self,
        module: Module,
        signature: FunctionType,
        name: str,
        *attributes: str,
        names: tuple[str, ...] = (),
        is_internal: bool = False,
        noalias: bool = False,
    ) -> None:
        """Add a function to a module.

        `names` names the arguments. `noalias` promises that the pointer arguments do not overlap.
        """
        module.functions[name] = self
        self.module = module
        self.signature = signature
        self.text = f"@{_quote_name(name)}"
        self.attributes = [*attributes]
        self.is_internal = is_internal
        self.blocks: list[BasicBlock] = []
        self.allocas: list[str] = []
        """The `alloca` instructions, which are printed first."""
        self.value_count = 0
        """The number of unnamed SSA values."""
        self.available: dict[str, tuple[str, int]] = {}
        """For each pure instruction and assumption, its latest result and that block's `bit`."""
        self._noalias = noalias
        self._name_counts: dict[str, int] = {}
        argument_names = names or ("",) * len(signature.arguments)
        self.arguments = [
            Value(ir_type, self.unique_name(label))
            for ir_type, label in zip(signature.arguments, argument_names, strict=True)
        ]

    def unique_name(self, name: str = "") -> str:
        """Return a unique local name: `name`, with a numeric suffix if necessary."""
        if not name:
            self.value_count += 1
            return f"%.{self.value_count}"
        count = self._name_counts[name] = self._name_counts.get(name, -1) + 1
        return f"%{_quote_name(f'{name}.{count}' if count else name)}"

    def append_block(self, name: str) -> BasicBlock:
        block = BasicBlock(self, self.unique_name(name))
        self.blocks.append(block)
        return block

    @property
    def size(self) -> int:
        """The number of instructions."""
        return len(self.allocas) + sum(len(block.instructions) for block in self.blocks)

    def __str__(self) -> str:
        parameters = ", ".join(map(self._format_argument, self.arguments))
        head = f"{self.signature.result.text} {self.text}({parameters})"
        if not self.blocks:
            return f"declare {head}"
        keyword = "define internal" if self.is_internal else "define"
        first, *others = self.blocks
        parts = [
            f"{keyword} {' '.join([head, *self.attributes])} {{",
            _format_block(first, [*self.allocas, *first.instructions]),
            *(_format_block(block, block.instructions) for block in others),
            "}",
        ]
        return "\n".join(parts)

    def _format_argument(self, argument: Value) -> str:
        attribute = " noalias" if self._noalias and argument.type.element is not None else ""
        return f"{argument.type.text}{attribute} {argument.text}"


class BasicBlock:
    """A straight-line instruction sequence that ends in a terminator.

    `dominators` is a bitset of blocks through which every path to this one leads. It is the
    intersection over the branches that are emitted before the block's own code.
    """

    __slots__ = (
        "bit",
        "dominators",
        "function",
        "instructions",
        "is_started",
        "is_terminated",
        "text",
    )

    def __init__(self, function: Function, text: str) -> None:
        self.function = function
        self.text = text
        self.instructions: list[str] = []
        self.is_started = self.is_terminated = False
        self.bit = 1 << len(function.blocks)
        self.dominators = _ALL_BLOCKS

    def start(self, default_dominators: int) -> None:
        """Fix the dominators, before code is emitted; the default is for a block without edges."""
        if self.dominators == _ALL_BLOCKS:
            self.dominators = default_dominators
        self.dominators |= self.bit
        self.is_started = True

    def add_predecessor(self, source: BasicBlock) -> None:
        """Record an edge. Raises: `ValueError` if it bypasses a dominator that is already fixed."""
        if not self.is_started:
            self.dominators &= source.dominators
        elif self.dominators & ~(source.dominators | self.bit):
            message = f"a branch from {source.text} to {self.text} bypasses a dominator"
            raise ValueError(message)


def _quote_name(name: str) -> str:
    """Quote and escape a name if it is not a plain LLVM identifier."""
    if name.isascii() and name.replace(".", "_").isidentifier():
        return name
    escaped = name.replace("\\", r"\5c").replace('"', r"\22")
    return f'"{escaped}"'


def _format_block(block: BasicBlock, instructions: list[str]) -> str:
    return "\n  ".join([f"{block.text[1:]}:", *instructions])


# Not a dataclass: a spec creates thousands of these, and that would take twice as long.


class Value:
    """An SSA value, address or argument: its type and its textual name.

    An integer is known to be between `minimum` and `maximum`, as an unsigned number.
    """

    __slots__ = ("maximum", "text", "type")
    minimum = 0

    def __init__(self, type_: Type, text: str, maximum: int | None = None) -> None:
        self.type = type_
        self.text = text
        self.maximum = (1 << type_.width) - 1
        if maximum is not None and maximum < self.maximum:
            self.maximum = maximum


class Constant:
    """An integer constant, stored unsigned."""

    __slots__ = ("constant", "maximum", "minimum", "text", "type")

    def __init__(self, type_: Type, number: int) -> None:
        """Create a constant, truncating `number` to the type's width."""
        self.type = type_
        self.constant = self.minimum = self.maximum = number & (1 << type_.width) - 1
        self.text = str(self.constant)

    @property
    def signed(self) -> int:
        """The two's-complement value."""
        width = self.type.width
        return self.constant - (self.constant >> width - 1 << width)


Operand: TypeAlias = Value | Constant


def bounded(value: Operand, maximum: int) -> Operand:
    """Return the same integer, with the promise that it is at most `maximum` where it is used."""
    if isinstance(value, Constant) or value.maximum <= maximum:
        return value
    return Value(value.type, value.text, maximum) if maximum else Constant(value.type, 0)


def _constant_array(type_: Type, numbers: Sequence[int]) -> Value:
    elements = ", ".join(f"{type_.element_type.text} {number}" for number in numbers)
    return Value(type_, f"[{elements}]")


@frozen(slots=True)
class Type:
    """An LLVM type and its textual form.

    Integers have a `width` in bits. Arrays, vectors and pointers have an `element` type; LLVM's own
    pointers are opaque.
    """

    text: str
    width: int = 0
    element: Type | None = None

    def as_pointer(self) -> Type:
        return Type("ptr", element=self)

    @property
    def element_type(self) -> Type:
        """The element type. Raises `TypeError` if there is none."""
        if self.element is None:
            message = f"{self.text} has no element type"
            raise TypeError(message)
        return self.element


VOID: Final = Type("void")


@cache
def integer(width: int) -> Type:
    return Type(f"i{width}", width)


I32: Final = integer(32)
WORDS: Final = integer(64).as_pointer()
"""The type of the address of a packed state."""


def array(element: Type, count: int) -> Type:
    return Type(f"[{count} x {element.text}]", element=element)


def vector(element: Type, count: int) -> Type:
    return Type(f"<{count} x {element.text}>", element=element)
