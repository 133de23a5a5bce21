"""Lower statements to LLVM IR, inlining helper calls."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from types import MappingProxyType
from typing import Final, assert_never

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.emitter import I1, FunctionEmitter, Value
from modelcheck.explicit.codegen.lowering.collection_ops import emit_set_item
from modelcheck.explicit.codegen.lowering.context import LoweringContext, Scope
from modelcheck.explicit.codegen.lowering.lookups import find_key, normalise_index
from modelcheck.explicit.codegen.lowering.loops import destructure, loop_without_early_exit
from modelcheck.explicit.codegen.lowering.type_bounds import with_default_capacity
from modelcheck.explicit.codegen.values.containers import element_at, item_at
from modelcheck.explicit.codegen.values.conversions import convert
from modelcheck.explicit.codegen.values.representation import (
    TypedValue,
    alloca_value,
    load,
    store,
    zero_of,
)
from modelcheck.ir.expr import Call
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.stmt import (
    Assign,
    Break,
    CallStmt,
    Continue,
    Fail,
    FieldPlace,
    For,
    Function,
    If,
    KeyPlace,
    LocalPlace,
    Place,
    Require,
    Return,
    Stmt,
)
from modelcheck.ir.traversal import walk
from modelcheck.ir.types import ListType, MapType, NeverType, Type
from modelcheck.passes.range_analysis import bounds_of_locals, bounds_of_result

_NO_TYPES: Final = MappingProxyType[str, Type]({})


def emit_body(writer: LoweringContext, statements: tuple[Stmt, ...], frame: Scope) -> None:
    """Write the statements."""
    for statement in statements:
        try:
            _statement(writer, statement, frame)
        except Unsupported as unsupported:
            unsupported.at(statement.span)
            raise


def _statement(writer: LoweringContext, statement: Stmt, frame: Scope) -> None:
    emitter = writer.emitter
    match statement:
        case Assign(place=place, value=value):
            _assign(writer, place, writer.value(value, frame), frame)
        case Require(test=test):
            emitter.disable_unless(writer.truth(test, frame))
        case Fail():
            emitter.leave(emitter.slow)
        case If(test=test, then=then, otherwise=otherwise):
            emitter.branches(
                writer.truth(test, frame),
                lambda: emit_body(writer, then, frame),
                lambda: emit_body(writer, otherwise, frame),
            )
        case For():
            _loop(writer, statement, frame)
        case Break() | Continue():
            if frame.loop is None:
                raise Unsupported(statement)
            emitter.leave(frame.loop[isinstance(statement, Break)])
        case Return(value=value):
            if value is not None and frame.returned is not None:
                held = writer.value(value, frame)
                store(emitter, convert(emitter, held, frame.returned.type), frame.returned)
            emitter.leave(frame.leave)
        case CallStmt(call=call, result=result):
            held = inline_helper(writer, call, frame)
            if result is not None:
                _assign(writer, result, held, frame)
        case _:
            assert_never(statement)


def _assign(writer: LoweringContext, place: Place, value: TypedValue, frame: Scope) -> None:
    emitter = writer.emitter
    match place:
        case FieldPlace(name=name):
            variable = frame.fields[name]
            store(emitter, convert(emitter, value, variable.type), variable)
        case LocalPlace(name=name):
            variable = frame.locals[name]
            store(emitter, convert(emitter, value, variable.type), variable)
        case KeyPlace(base=base, key=key):
            held = _load_lvalue(writer, base, frame)
            # The key is evaluated after the value and after the base, as in CPython.
            name_ = writer.value(key, frame)
            _assign(writer, base, emit_set_item(emitter, held, name_, value, held.type), frame)


def _load_lvalue(writer: LoweringContext, place: Place, frame: Scope) -> TypedValue:
    """Give what is at a place."""
    emitter = writer.emitter
    match place:
        case FieldPlace(name=name):
            return load(emitter, frame.fields[name])
        case LocalPlace(name=name):
            return load(emitter, frame.locals[name])
        case KeyPlace(base=base, key=key):
            held = _load_lvalue(writer, base, frame)
            name_ = writer.value(key, frame)
            match held.type:
                case MapType():
                    there, number = find_key(emitter, held, name_)
                    emitter.slow_unless(there)
                    return item_at(emitter, held, number)
                case ListType():
                    return element_at(emitter, held, normalise_index(emitter, held, name_.only))
                case _:
                    raise Unsupported(held.type)


def _loop(writer: LoweringContext, loop: For, frame: Scope) -> None:
    if writer.is_thorough and not has_defined_order(loop.iterable):
        _loop_without_early_exit(writer, loop, frame)
    else:
        _emit_iterations(writer, loop, frame)


def _loop_without_early_exit(writer: LoweringContext, loop: For, frame: Scope) -> None:
    """Write a loop whose rounds all run, also after one of them has returned."""
    emitter = writer.emitter
    if not any(isinstance(node, Return) for each in loop.body for node in walk(each)):
        _emit_iterations(writer, loop, frame)
        return
    is_over = emitter.variable(I1)
    emitter.builder.store(emitter.false(), is_over)
    _emit_iterations(writer, loop, frame, is_over)
    is_left = emitter.builder.load(is_over)
    with emitter.where(is_left):
        emitter.leave(frame.leave)


def _emit_iterations(
    writer: LoweringContext, loop: For, frame: Scope, is_over: Value = None
) -> None:
    """Write the rounds; one that returns ends, and `is_over` is set, if there is that."""
    emitter = writer.emitter
    done = emitter.block("done")

    def round_(element: TypedValue) -> None:
        go_on = emitter.block("continue")
        names = destructure(loop.targets, element, unpack=loop.unpack)
        for name, part in names.items():
            variable = frame.locals[name]
            store(emitter, convert(emitter, part, variable.type), variable)
        inner = replace(frame, loop=(go_on, done))
        if is_over is not None:
            inner = replace(inner, leave=emitter.block("returns"))
            returns = llvm.IRBuilder(inner.leave)
            returns.store(emitter.true(), is_over)
            returns.branch(go_on)
        emit_body(writer, loop.body, inner)
        emitter.go_on_in(go_on)

    loop_without_early_exit(writer, loop.iterable, frame, round_)
    emitter.go_on_in(done)


def inline_helper(writer: LoweringContext, call: Call, frame: Scope) -> TypedValue:
    """Write a helper's body here, and give what it returns."""
    emitter = writer.emitter
    function = call.function
    pairs = zip(function.parameters, call.arguments, strict=True)
    arguments = {parameter.name: writer.value(each, frame) for parameter, each in pairs}
    fields = frame.before if call.old else frame.fields
    if fields is None:
        raise Unsupported(call)
    types = {name: value.type for name, value in arguments.items()}
    type_ = with_default_capacity(bounds_of_result(function, types))
    done = emitter.block("returned")
    inner = Scope(
        fields=fields,
        before=frame.before,
        locals=allocate_locals(emitter, function, arguments),
        returned=None if isinstance(type_, NeverType) else alloca_value(emitter, type_),
        leave=done,
    )
    if inner.returned is not None:
        store(emitter, zero_of(type_), inner.returned)
    emit_body(writer, function.body, inner)
    emitter.go_on_in(done)
    return TypedValue(type_, ()) if inner.returned is None else load(emitter, inner.returned)


def allocate_locals(
    emitter: FunctionEmitter,
    function: Function,
    arguments: Mapping[str, TypedValue],
    types: Mapping[str, Type] = _NO_TYPES,
) -> dict[str, TypedValue]:
    """Give a variable per local of a body, those of its parameters being filled.

    Some have `types` of their own: a value that does not fit is left to the reference engine.
    """
    bounds = bounds_of_locals(function, {name: v.type for name, v in arguments.items()})
    found: dict[str, TypedValue] = {}
    for name, bound in bounds.items():
        type_ = types[name] if name in types else with_default_capacity(bound)
        variable = alloca_value(emitter, type_, name)
        store(emitter, zero_of(type_), variable)
        if name in arguments:
            store(emitter, convert(emitter, arguments[name], type_), variable)
        found[name] = variable
    return found
