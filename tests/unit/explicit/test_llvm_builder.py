"""Constant folding in the LLVM IR builder preserves each operation's result."""

from __future__ import annotations

import ctypes
import operator
from collections.abc import Callable
from typing import Final

import pytest

from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.binding import binding

I64: Final = llvm.integer(64)
WORD: Final = llvm.FunctionType(I64, (I64, I64))


def to_signed(number: int, width: int) -> int:
    return number - (number >> width - 1 << width)


OPERATIONS: Final[dict[str, Callable[[int, int], int]]] = {
    "add": operator.add,
    "sub": operator.sub,
    "mul": operator.mul,
    "and_": lambda a, b: a & b,
    "or_": lambda a, b: a | b,
    "xor": lambda a, b: a ^ b,
    "shl": lambda a, b: a << b,
    "lshr": lambda a, b: a >> b,
}
RELATIONS: Final[dict[str, Callable[[int, int], bool]]] = {
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
    "==": operator.eq,
    "!=": operator.ne,
}


def emit_operation(
    builder: llvm.IRBuilder, name: str, a: llvm.Operand, b: llvm.Operand
) -> llvm.Operand:
    if name in OPERATIONS:
        emitted: llvm.Operand = getattr(builder, name)(a, b)
        return emitted
    kind, _, relation = name.partition(" ")
    compared: llvm.Operand = getattr(builder, f"icmp_{kind}")(relation, a, b)
    return compared


def expected_result(name: str, a: int, b: int, width: int) -> int:
    if name in OPERATIONS:
        return OPERATIONS[name](a, b) & (1 << width) - 1
    kind, _, relation = name.partition(" ")
    if kind == "signed":
        a, b = to_signed(a, width), to_signed(b, width)
    return RELATIONS[relation](a, b)


NAMES: Final = (
    *OPERATIONS,
    *(f"{kind} {each}" for kind in ("signed", "unsigned") for each in RELATIONS),
)


@pytest.mark.parametrize("width", [1, 8, 64])
def test_an_operation_has_the_same_result_whichever_operands_are_constants(width: int) -> None:
    top = (1 << width) - 1
    numbers = sorted({0, 1, top >> 1, top - 1 & top, top})
    type_ = llvm.integer(width)
    module = llvm.Module("operations")
    expected: dict[str, tuple[int, int, int]] = {}
    for name in NAMES:
        for a in numbers:
            for b in numbers:
                if name in {"shl", "lshr"} and b >= width:
                    continue  # undefined in LLVM
                for constants in ("", "a", "b", "ab"):
                    function_name = f"{name} {a} {b} {constants}"
                    function = llvm.Function(module, WORD, function_name)
                    builder = llvm.IRBuilder(function.append_block("entry"))
                    left, right = (builder.trunc(each, type_) for each in function.arguments)
                    left = llvm.Constant(type_, a) if "a" in constants else left
                    right = llvm.Constant(type_, b) if "b" in constants else right
                    value = emit_operation(builder, name, left, right)
                    assert isinstance(value, llvm.Constant) or constants != "ab"
                    builder.ret(builder.zext(value, I64))
                    expected[function_name] = a, b, expected_result(name, a, b, width)
    call = jit_compile(module)
    assert {each: call(each, a, b) for each, (a, b, _) in expected.items()} == {
        each: result for each, (_, _, result) in expected.items()
    }


def jit_compile(module: llvm.Module) -> Callable[[str, int, int], int]:
    """Compile `module` and return a function that calls into it by name."""
    binding.initialize_native_target()
    binding.initialize_native_asmprinter()
    parsed = binding.parse_assembly(str(module))
    parsed.verify()
    machine = binding.Target.from_default_triple().create_target_machine(opt=0)
    engine = binding.create_mcjit_compiler(parsed, machine)
    engine.finalize_object()
    word = ctypes.c_uint64
    kind = ctypes.CFUNCTYPE(word, word, word)

    def call(name: str, a: int, b: int) -> int:
        result: int = kind(engine.get_function_address(name))(a, b)
        return result

    return call


def test_mismatched_operand_types_are_rejected() -> None:
    function = llvm.Function(llvm.Module("types"), WORD, "wrong")
    builder = llvm.IRBuilder(function.append_block("entry"))
    with pytest.raises(TypeError, match="mismatched operand types i64 and i8"):
        builder.add(function.arguments[0], llvm.Constant(llvm.integer(8), 1))


def test_duplicate_names_are_made_unique() -> None:
    function = llvm.Function(llvm.Module("names"), WORD, "twice")
    builder = llvm.IRBuilder(function.append_block("größe"))
    texts = [builder.alloca(I64, name="größe").text, builder.alloca(I64, name="m").text]
    assert texts == ['%"größe.1"', "%m"]
