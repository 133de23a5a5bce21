"""LLVM modules, functions and basic blocks, printed as textual IR."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from modelcheck.explicit.codegen.llvm.types import Type
from modelcheck.explicit.codegen.llvm.values import Value, constant_array


@dataclass(frozen=True, slots=True)
class FunctionType:
    """What a function gives, and is given."""

    result: Type
    arguments: tuple[Type, ...]


class Module:
    """Functions, and numbers that all of them share."""

    def __init__(self, name: str) -> None:
        """Begin an empty module."""
        self.name = name
        self.functions: dict[str, Function] = {}
        self.shared: dict[str, Value] = {}
        """The addresses of what the functions share."""
        self._definitions: list[str] = []

    # NOTE(tables): LLVM 22 takes the lowest bit of what is read from the constant array [0, 1] for
    # 1 where it chooses between two neighbouring numbers by it.  No array is called constant.
    def share(self, name: str, kind: Type, numbers: Sequence[int], *, own: bool = False) -> Value:
        """Give the address of an array that the module has; other modules do not see its `own`."""
        how = "internal global" if own else "global"
        address = Value(kind.as_pointer(), f"@{_quoted(name)}")
        self.shared[name] = address
        value = constant_array(kind, numbers).text
        self._definitions.append(f"{address.text} = {how} {kind.text} {value}")
        return address

    def declared(self, name: str, signature: FunctionType) -> Function:
        """Give the function of this name, which is defined elsewhere if it is not here yet."""
        return self.functions.get(name) or Function(self, signature, name)

    def __str__(self) -> str:
        """Give the module in LLVM's language."""
        parts = [f"; {self.name}", *self._definitions, *map(str, self.functions.values())]
        return "\n".join([*parts, ""])


class Function:
    """A function of a module; without blocks it is defined elsewhere."""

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

        The arguments are called `names`, if given; `apart`, nothing is reached through two of
        those that are addresses.
        """
        module.functions[name] = self
        self.module = module
        self.signature = signature
        self.text = f"@{_quoted(name)}"
        self.attributes = [*attributes]
        self.is_internal = is_internal
        self.blocks: list[BasicBlock] = []
        self.variables: list[str] = []
        """What makes room for them: it comes before all else."""
        self.values = 0
        """How many there are without a name."""
        self._apart = apart
        self._known: dict[str, int] = {}
        called = names or ("",) * len(signature.arguments)
        self.arguments = [
            Value(kind, self.named(each))
            for kind, each in zip(signature.arguments, called, strict=True)
        ]

    def named(self, name: str = "") -> str:
        """Give a name that nothing else in the function has: this one, with a number if need be."""
        if not name:
            self.values += 1
            return f"%.{self.values}"
        count = self._known[name] = self._known.get(name, -1) + 1
        return f"%{_quoted(f'{name}.{count}' if count else name)}"

    def block(self, name: str) -> BasicBlock:
        """Add a block."""
        made = BasicBlock(self, self.named(name))
        self.blocks.append(made)
        return made

    @property
    def size(self) -> int:
        """How many instructions it has."""
        return len(self.variables) + sum(len(each.instructions) for each in self.blocks)

    def __str__(self) -> str:
        """Give the function in LLVM's language."""
        shown = ", ".join(map(self._argument, self.arguments))
        head = f"{self.signature.result.text} {self.text}({shown})"
        if not self.blocks:
            return f"declare {head}"
        how = "define internal" if self.is_internal else "define"
        first, *others = self.blocks
        parts = [
            f"{how} {' '.join([head, *self.attributes])} {{",
            _shown(first, [*self.variables, *first.instructions]),
            *(_shown(block, block.instructions) for block in others),
            "}",
        ]
        return "\n".join(parts)

    def _argument(self, argument: Value) -> str:
        how = " noalias" if self._apart and argument.type.element is not None else ""
        return f"{argument.type.text}{how} {argument.text}"


class BasicBlock:
    """Instructions that run one after the other; the last one says where control goes next."""

    __slots__ = ("function", "instructions", "is_terminated", "text")

    def __init__(self, function: Function, text: str) -> None:
        """Begin an empty block, which `text` names."""
        self.function = function
        self.text = text
        self.instructions: list[str] = []
        self.is_terminated = False


def _quoted(name: str) -> str:
    """Give a name, which may be that of a type, or in letters of any language, as LLVM reads it."""
    if name.isascii() and name.replace(".", "_").isidentifier():
        return name
    escaped = name.replace("\\", r"\5c").replace('"', r"\22")
    return f'"{escaped}"'


def _shown(block: BasicBlock, instructions: list[str]) -> str:
    return "\n  ".join([f"{block.text[1:]}:", *instructions])
