"""LLVM modules, functions and basic blocks, printed as textual IR."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from modelcheck.explicit.codegen.llvm.types import Type
from modelcheck.explicit.codegen.llvm.values import Value, constant_array


@dataclass(frozen=True, slots=True)
class FunctionType:
    """A function signature."""

    result: Type
    arguments: tuple[Type, ...]


class Module:
    """An LLVM module: functions and global arrays."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.functions: dict[str, Function] = {}
        self.shared: dict[str, Value] = {}
        """The address of each global, by name."""
        self._definitions: list[str] = []

    # NOTE(tables): LLVM 22 assumes that the lowest bit of a value loaded from the constant array
    # [0, 1] is 1 when that bit selects between two adjacent integers. So no array is declared
    # `constant`.
    def share(
        self, name: str, array_type: Type, elements: Sequence[int], *, own: bool = False
    ) -> Value:
        """Define a global array and return its address."""
        linkage = "internal global" if own else "global"
        address = Value(array_type.as_pointer(), f"@{_quoted(name)}")
        self.shared[name] = address
        value = constant_array(array_type, elements).text
        self._definitions.append(f"{address.text} = {linkage} {array_type.text} {value}")
        return address

    def declared(self, name: str, signature: FunctionType) -> Function:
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
        apart: bool = False,
    ) -> None:
        """Add a function to a module.

        `names` names the arguments. `noalias` promises that the pointer arguments do not overlap.
        """
        module.functions[name] = self
        self.module = module
        self.signature = signature
        self.text = f"@{_quoted(name)}"
        self.attributes = [*attributes]
        self.is_internal = is_internal
        self.blocks: list[BasicBlock] = []
        self.variables: list[str] = []
        """The `alloca` instructions, which are printed first."""
        self.values = 0
        """The number of unnamed SSA values."""
        self._apart = apart
        self._known: dict[str, int] = {}
        argument_names = names or ("",) * len(signature.arguments)
        self.arguments = [
            Value(ir_type, self.named(each))
            for ir_type, each in zip(signature.arguments, argument_names, strict=True)
        ]

    def named(self, name: str = "") -> str:
        """Return a unique local name: `name`, with a numeric suffix if necessary."""
        if not name:
            self.values += 1
            return f"%.{self.values}"
        count = self._known[name] = self._known.get(name, -1) + 1
        return f"%{_quoted(f'{name}.{count}' if count else name)}"

    def block(self, name: str) -> BasicBlock:
        block = BasicBlock(self, self.named(name))
        self.blocks.append(block)
        return block

    @property
    def size(self) -> int:
        """The number of instructions."""
        return len(self.variables) + sum(len(each.instructions) for each in self.blocks)

    def __str__(self) -> str:
        parameters = ", ".join(map(self._argument, self.arguments))
        head = f"{self.signature.result.text} {self.text}({parameters})"
        if not self.blocks:
            return f"declare {head}"
        keyword = "define internal" if self.is_internal else "define"
        first, *others = self.blocks
        parts = [
            f"{keyword} {' '.join([head, *self.attributes])} {{",
            _shown(first, [*self.variables, *first.instructions]),
            *(_shown(block, block.instructions) for block in others),
            "}",
        ]
        return "\n".join(parts)

    def _argument(self, argument: Value) -> str:
        attribute = " noalias" if self._apart and argument.type.element is not None else ""
        return f"{argument.type.text}{attribute} {argument.text}"


class BasicBlock:
    """A straight-line instruction sequence that ends in a terminator."""

    __slots__ = ("function", "instructions", "is_terminated", "text")

    def __init__(self, function: Function, text: str) -> None:
        self.function = function
        self.text = text
        self.instructions: list[str] = []
        self.is_terminated = False


def _quoted(name: str) -> str:
    """Quote and escape a name if it is not a plain LLVM identifier."""
    if name.isascii() and name.replace(".", "_").isidentifier():
        return name
    escaped = name.replace("\\", r"\5c").replace('"', r"\22")
    return f'"{escaped}"'


def _shown(block: BasicBlock, instructions: list[str]) -> str:
    return "\n  ".join([f"{block.text[1:]}:", *instructions])
