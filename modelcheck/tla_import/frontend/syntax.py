r"""Parse TLA+ with tree-sitter; regroup operators by SANY's precedence ranges (shunting yard).

`scopes` calls `parse_modules`, which converts tree-sitter's concrete tree to the smaller `Syntax`
and attaches the comments.  Names are not looked up here.

In TLA+ the precedence of an operator is a range.  One operator binds tighter than another if its
whole range is higher, and if the ranges overlap, parentheses are required.  The grammar has only
single precedences, so `regroup` flattens each chain of operators and parses it again with a stack
of operators.  In `a + b * c`, `*` (13 to 13) is above `+` (10 to 10).  `a + b % c` is an error,
since `%` has 10 to 11.  A chain of `/\`, `\/` or `\X` becomes one node with many operands.
"""

from __future__ import annotations

import re
import warnings
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

import tree_sitter
import tree_sitter_tlaplus

from modelcheck.source.span import Span, char_column, file_span
from modelcheck.tla_import.errors import refuse, reject_module
from modelcheck.tla_import.frontend.text import Text, read_text

MAX_DEPTH: Final = 400
_MAX_BULLET_COLUMNS: Final = 200
_PRECEDENCE: Final = {
    "\\" + name: (low, high, is_associative)
    for low, high, is_associative, names in [
        (1, 1, False, "implies"),
        (2, 2, False, "equiv leads_to plus_arrow"),
        (3, 3, True, "land lor"),
        (4, 4, False, "lnot"),
        (4, 15, False, "always eventually enabled unchanged"),
        (5, 14, True, "cdot"),
        (6, 6, True, "compose"),
        (7, 7, False, "map_to map_from"),
        (8, 8, False, "setminus"),
        (8, 8, True, "cap cup"),
        (9, 9, False, "dots_2 dots_3"),
        (9, 13, False, "excl"),
        (9, 13, True, "dol doldol qq hashhash uplus sqcap sqcup"),
        (9, 14, False, "wr"),
        (10, 10, True, "plus plusplus oplus"),
        (10, 11, False, "mod"),
        (10, 11, True, "modmod vert vertvert"),
        (10, 13, False, "powerset union domain"),
        (10, 13, True, "times"),
        (11, 11, True, "minus minusminus ominus"),
        (12, 12, False, "negative"),
        (13, 13, False, "slash slashslash oslash div"),
        (13, 13, True, "mul mulmul amp ampamp odot otimes star circ bigcirc bullet"),
        (14, 14, False, "pow powpow"),
    ]
    for name in names.split()
}
"""The lowest and highest precedence of each operator, and whether it is left-associative."""
_RELATION: Final = 5, 5, False
"""The same for every other operator, such as `=` and `<`."""
_POSTFIX: Final = ("bound_postfix_op", "function_evaluation", "record_value")
_OPEN_ENDED: Final = ("if_then_else", "case", "let_in", "choose", "bounded_quantification")
_IGNORED: Final = re.compile(
    r"def_eq|set_in|gets|all_map_to|maps_to|.angle_bracket.*|case_box|case_arrow|label_as"
    r"|bullet_.*|.*_line|.*terminal_proof|use_or_hide|recursive_declaration"
)
_NUMBER_SETS: Final = {"nat_number_set": "Nat", "int_number_set": "Int", "real_number_set": "Real"}
# The grammar reserves these words, but to SANY they are names.  `TRUE` and the like cannot be
# defined again, so they only matter as the first field of a record.
_UNRESERVED: Final = re.compile(
    r"\b(?:Nat|Int|Real)\b|(?<=\[)\s*(?:TRUE|FALSE|BOOLEAN|STRING)(?=\s*(?:\|->|\u21a6|:(?![:>=])))"
)
_ESCAPES: Final = {"n": "\n", "t": "\t", "r": "\r", "f": "\f"}


@dataclass(frozen=True, eq=False, repr=False)
class Syntax:
    r"""A node of tree-sitter's grammar, without punctuation.

    Every use or declaration of a name or an operator is a `name`, whose children are its
    arguments.  An operator's `text`, such as `\plus`, is the same for all its spellings.  `I!Def`
    is a `path`.  The children of a definition are its parameters, then its body.  A module
    whose file has PlusCal ends with an `algorithm`.
    """

    kind: str
    span: Span
    children: tuple[Syntax, ...] = ()
    text: str = ""
    comment: str = ""
    spelling: str = ""

    def walk(self) -> Iterator[Syntax]:
        """Yield this node and its descendants."""
        stack: list[Syntax] = [self]
        while stack:
            yield (node := stack.pop())
            stack += node.children


def parse_modules(path: Path) -> list[Syntax]:
    """Return the modules of a file, at least one.  Raises: `SpecError` if it is malformed."""
    text = read_text(path, has_modules=True)
    if not text.code.strip():
        fix = f"start it with `---- MODULE {path.stem} ----`"
        reject_module(file_span(str(path)), "the file contains no module", fix)
    # The grammar's scanner keeps the open lists in a buffer of fixed size.
    columns = set()
    for bullet in re.finditer(
        r"(?<![\w)\]}'\"] )(?<![\w)\]}'\"])(/\\|\\/|[\u2227\u2228])", text.code
    ):
        columns.add((span := text.span(*bullet.span())).column)
        if len(columns) > _MAX_BULLET_COLUMNS:
            refuse(span, "lists that are nested so deeply", "split them into definitions")
    with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
        language = tree_sitter.Language(tree_sitter_tlaplus.language())  # pyright: ignore[reportDeprecated]  # pyrefly: ignore[deprecated]
    # In lower case they are names to the grammar too, and every token keeps its byte offset.
    masked = _UNRESERVED.sub(lambda word: word[0].lower(), text.code)
    root = tree_sitter.Parser(language).parse(masked.encode()).root_node
    converter = _Converter(text, text.code.encode())
    if root.has_error:
        while faulty := [child for child in root.children if child.has_error]:
            root = faulty[0]
        fix = "correct the text here or just before; a module ends with `====`"
        reject_module(converter.span((root.children or [root])[-1]), "invalid TLA+ syntax", fix)
    return [converter.convert(node, 0) for node in root.children if node.type == "module"]


def _join(first: Span, last: Span) -> Span:
    return Span(first.path, first.line, first.column, last.end_line, last.end_column)


@dataclass
class _Converter:
    text: Text
    code: bytes
    """With the spelling of the file, which the parsed text lacks for `_UNRESERVED`."""

    def source(self, node: tree_sitter.Node) -> str:
        return self.code[node.start_byte : node.end_byte].decode()

    def span(self, node: tree_sitter.Node) -> Span:
        (row, byte), (end_row, end_byte) = node.start_point, node.end_point
        column = char_column(self.text.lines[row + 1], byte)
        end_column = char_column(self.text.lines[end_row + 1], end_byte)
        return Span(self.text.path, row + 1, column, end_row + 1, end_column)

    def operator(self, node: tree_sitter.Node) -> Syntax:
        name = "equiv" if node.type == "iff" else node.type
        return Syntax("name", self.span(node), text="\\" + name, spelling=self.source(node))

    def convert(self, node: tree_sitter.Node, depth: int) -> Syntax:
        """Return the `Syntax` of a node, with its comment."""
        kind, span, text = node.type, self.span(node), self.text
        if depth > MAX_DEPTH:
            refuse(span, "an expression that is nested so deeply", "simplify it")
        if kind in {"bound_infix_op", "bound_prefix_op", *_POSTFIX}:
            return self.regroup(node, depth + 1)
        if kind.endswith("_op_symbol"):
            return self.operator(node.children[0])
        if kind in {"identifier", "identifier_ref", "prev_func_val", *_NUMBER_SETS}:
            return Syntax("name", span, text=_NUMBER_SETS.get(kind) or self.source(node))
        if kind.endswith("_number") or kind in {"boolean", "subexpr_tree_nav"}:
            return Syntax(kind, span, text=self.source(node))
        if kind == "string":
            value = re.sub(r"\\(.)", lambda pair: _ESCAPES.get(pair[1], pair[1]), self.source(node))
            return Syntax(kind, span, text=value[1:-1])
        nodes = [child for child in node.named_children if not _IGNORED.fullmatch(child.type)]
        children = [self.convert(child, depth + 1) for child in nodes]
        name = comment = ""
        if named := node.child_by_field_name("name"):
            name = children.pop(nodes.index(named)).text
        match kind:
            case "bound_op" | "operator_declaration":
                kind = "name"
            case "bound_nonfix_op":
                _, *operands = children
                is_negation = children[0].text == r"\minus" and len(operands) == 1
                name = r"\negative" if is_negation else children[0].text
                return replace(children[0], text=name, children=tuple(operands))
            case "subexpr_component":
                return children[0]
            case "prefixed_op" | "subexpression":
                kind, children = "path", [*children[0].children, children[1]]
            case "except_update_record_field":
                children = [replace(children[0], kind="string")]
            case "fairness":
                name = self.source(node)[:2]
            case "conj_list" | "disj_list":
                kind, name = "name", r"\land" if kind == "conj_list" else r"\lor"
            case "conj_item" | "disj_item":
                return replace(children[0], comment=self.bullet_comment(span))
            case "variable_declaration" | "constant_declaration":
                children = [
                    replace(
                        child,
                        comment=text.comment_beside(child.span) or text.comment_above(child.span),
                    )
                    for child in children
                ]
            case "operator_definition" | "function_definition":
                comment, children[-1] = self.split_comment(node, children[-1])
            case "assumption":
                kind = "theorem" if self.source(node).startswith("AXIOM") else kind
                comment = text.comment_above(span)
            case "module":
                comment = text.comment_below(self.span(named or node), gap=3)
                if text.algorithm:
                    children.append(Syntax("algorithm", text.algorithm))
            case _:
                pass
        return Syntax(kind, span, tuple(children), name, comment)

    def bullet_comment(self, span: Span) -> str:
        """Return the comments above an item of a list, and beside its first line."""
        line, above = self.text.lines[span.line], self.text.comment_above(span)
        if line[span.column + 1 :].lstrip().startswith(("/\\", "\\/")):
            return above  # The comment beside it belongs to the item of the inner list.
        first_line = replace(span, end_line=span.line, end_column=len(line) + 1)
        return f"{above}\n{self.text.comment_beside(first_line)}".strip()

    def split_comment(self, node: tree_sitter.Node, body: Syntax) -> tuple[str, Syntax]:
        """Return the comment on a definition, and its body without that comment."""
        text, span = self.text, self.span(node)
        sign = self.span(next(child for child in node.children if child.type == "def_eq"))
        above, after = text.comment_above(span), text.comment_beside(sign)
        after = after or text.comment_below(sign)
        first, *rest = body.children or (body,)
        if after and first.comment.startswith(after):
            # It describes only the first bullet if the definition or another bullet has its own.
            if above or any(
                item.comment not in {"", text.comment_beside(item.span)} for item in rest
            ):
                return above, body
            first = replace(first, comment=first.comment.removeprefix(after).strip())
            body = replace(body, children=(first, *rest))
        return f"{above}\n\n{after}".strip() or text.comment_beside(span), body

    def regroup(self, root: tree_sitter.Node, depth: int) -> Syntax:
        """Parse a chain of operators again, since the grammar has no precedence ranges."""
        operands: list[Syntax] = []
        operators: list[tuple[Syntax, int]] = []  # with the number of operands

        def reduce() -> None:
            operator, count = operators.pop()
            span = _join(min(operator.span, operands[-count].span), operands[-1].span)
            operands[-count:] = [replace(operator, span=span, children=tuple(operands[-count:]))]

        for role, node in _chain(root):
            if role == "operand":
                operands.append(self.convert(node, depth))
            elif role == "parentheses":
                inner = self.convert(node.named_children[1], depth)
                span = _join(self.span(node.children[1]), self.span(node))
                operands.append(Syntax(role, span, (inner,)))
            elif role == "prefix":
                operators.append((self.operator(node), 1))
            elif operands[-1].kind in _OPEN_ENDED:
                refuse(self.span(node), "an operator with an unclear operand", "add parentheses")
            elif role == "postfix":
                operands.append(self.postfix(operands.pop(), node, depth))
            else:
                operator = self.operator(node)
                is_variadic = operator.text in {r"\land", r"\lor", r"\times"}
                count = 2
                while operators and _binds_first(operators[-1][0], operator):
                    if is_variadic and operators[-1][0].text == operator.text:
                        count = operators.pop()[1] + 1
                    else:
                        reduce()
                operators.append((operator, count))
        while operators:
            reduce()
        return operands[0]

    def postfix(self, operand: Syntax, node: tree_sitter.Node, depth: int) -> Syntax:
        span, rest = _join(operand.span, self.span(node)), node.named_children[1:]
        if node.type == "bound_postfix_op":
            return replace(self.operator(rest[0]), span=span, children=(operand,))
        keys = [self.convert(key, depth) for key in rest]
        if node.type == "record_value":
            keys = [replace(keys[0], kind="string")]
        return Syntax("function_evaluation", span, (operand, *keys))


def _chain(root: tree_sitter.Node) -> Iterator[tuple[str, tree_sitter.Node]]:
    """Yield the operands and operators of an expression in the order of the text."""
    stack = [("operand", root)]
    while stack:
        role, node = stack.pop()
        parts = node.named_children
        if node.type == "bound_infix_op":
            stack += [("operand", parts[2]), ("infix", parts[1]), ("operand", parts[0])]
        elif node.type == "bound_prefix_op":
            stack += [("operand", parts[1]), ("prefix", parts[0])]
        elif node.type == "bound_nonfix_op" and parts[0].type == "prefix_op_symbol":
            # The grammar reads `DOMAIN (f)[x]` as a call, but SANY as `DOMAIN ((f)[x])`.
            yield "prefix", parts[0].children[0]
            yield "parentheses", node
        elif node.type in _POSTFIX and role == "operand":
            stack += [("postfix", node), ("operand", parts[0])]
        else:
            yield role, node


def _binds_first(left: Syntax, right: Syntax) -> bool:
    """Check that `left` is applied before the later `right`.  Reject a conflict of precedence."""
    low, high, is_associative = _PRECEDENCE.get(left.text, _RELATION)
    right_low, right_high, _ = _PRECEDENCE.get(right.text, _RELATION)
    if low > right_high or (is_associative and left.text == right.text):
        return True
    if high >= right_low:
        problem = f"the precedences of `{left.spelling}` and `{right.spelling}` conflict"
        reject_module(right.span, problem, "add parentheses")
    return False
