"""The declaration model: the class bodies, methods and attribute stores of a spec or component.

It joins the live class, which says what CPython will run, with its source.  No method is called,
except a component's `has_claim` and `has_field`.  The compiler adds its limits and IR types to this
model, and the Python tier adds `TypeHint`s.
"""

from __future__ import annotations

import ast
import inspect
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from types import FunctionType
from typing import Final, cast

from modelcheck.ir.claims import ROLES, RoleTraits
from modelcheck.ir.collection_methods import MUTATING_METHODS
from modelcheck.lang import Component, Spec
from modelcheck.lang.lazy_annotations import raw_annotations
from modelcheck.lang.marks import MARK, Mark, Role
from modelcheck.lang.order import is_a
from modelcheck.lang.processes import replaced_members
from modelcheck.loader.declarations.annotations import evaluate_annotation
from modelcheck.loader.errors.classes import SourceNotFound, UnsupportedComponent
from modelcheck.loader.execution import UserModule
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.loader.syntax.base_classes import defined_names
from modelcheck.loader.syntax.component_arguments import is_selected
from modelcheck.loader.syntax.leading_guards import MethodSite, mutated_argument
from modelcheck.loader.syntax.traversal import module_classes, of_type, scope_statements, walk
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.frozen import frozen
from modelcheck.source.span import Span
from modelcheck.tier_runtime.structure import PyObject

_MAX_NESTING: Final = 4
"""How many components of one class may enclose each other before that counts as a cycle."""


@frozen(eq=False)
class Method:
    """A method of the spec or of the component at `path`; a helper has no `mark`."""

    path: str
    name: str
    function: PyObject
    mark: Mark | None
    definition: ast.FunctionDef
    module: UserModule
    site: MethodSite
    overridden: Method | None

    @property
    def qualified_name(self) -> str:
        """The dotted name relative to the spec, such as `links.receive`."""
        return qualify(self.path, self.name)

    @property
    def owner(self) -> type:
        """The class that defines it."""
        return self.site.owner

    @property
    def span(self) -> Span:
        """The span of its name."""
        return self.module.source.name_span(self.definition)

    @property
    def options(self) -> Mark:
        """The mark of a method that is known to have one."""
        return cast("Mark", self.mark)

    @property
    def traits(self) -> RoleTraits:
        """The properties of its role, if it is known to have one."""
        return ROLES[self.options.role.value]

    @property
    def is_wrapped(self) -> bool:
        """Whether a call runs other code first, so that the guards of `definition` may not lead."""
        name = getattr(getattr(self.function, "__code__", None), "co_name", None)
        return name != self.definition.name or hasattr(self.function, "__wrapped__")

    def annotation(self, parameter: ast.arg) -> object:
        """Return a parameter's annotation as Python evaluated it, or else its text."""
        text = "object" if parameter.annotation is None else ast.unparse(parameter.annotation)
        function = inspect.unwrap(self.function)
        found = self.site.definition_of(function)
        if found is None or found[0] is not self.definition:
            return text
        return raw_annotations(function).get(parameter.arg) or text

    def contains(self, span: Span) -> bool:
        """Return whether `span` starts in its definition."""
        first, last = self.definition.lineno, self.definition.end_lineno or 0
        return span.path == self.module.source.path and first <= span.line <= last


@frozen
class Store:
    """An assignment to an attribute of `self`; `statement` is `None` unless it is a plain one."""

    body: ClassBody
    method: ast.FunctionDef
    target: ast.Attribute
    statement: ast.Assign | ast.AnnAssign | None

    @property
    def name(self) -> str:
        return self.body.mangled(self.target.attr)

    @property
    def span(self) -> Span:
        return self.body.module.span(self.target)

    @property
    def call(self) -> ast.Call | None:
        """The assigned value, if it is a call."""
        value = self.statement and self.statement.value
        return value if isinstance(value, ast.Call) else None

    @property
    def annotation(self) -> object:
        """The evaluated `T` of `self.name: T = ...`, or `None`."""
        node = self.statement
        return self.body.evaluate(node.annotation) if isinstance(node, ast.AnnAssign) else None


@frozen(eq=False)
class ClassBody:
    """A class with its `class` statement."""

    cls: type[PyObject]
    module: UserModule
    node: ast.ClassDef
    replaced: frozenset[str] = frozenset()
    """The members of a process's expansion that the spec does not inherit."""

    @cached_property
    def statements(self) -> list[ast.stmt]:
        """The statements of the body, without the `replaced` members."""
        if not self.replaced:
            return self.node.body
        return [x for x in self.node.body if self.replaced.isdisjoint(defined_names(x)[:1])]

    @property
    def span(self) -> Span:
        return self.module.source.name_span(self.node)

    @cached_property
    def definitions(self) -> Mapping[str, ast.FunctionDef]:
        """The last `def` of each name."""
        return {node.name: node for node in of_type(self.statements, ast.FunctionDef)}

    @cached_property
    def conditional_definitions(self) -> list[ast.FunctionDef]:
        """The `def`s that `definitions` lacks, such as those under an `if`."""
        nodes = of_type(scope_statements(self.node.body), ast.FunctionDef)
        return [node for node in nodes if self.definitions.get(node.name) is not node]

    @property
    def annotation_spans(self) -> dict[str, Span]:
        """Where each annotated attribute is declared."""
        return {
            self.mangled(node.target.id): self.module.source.span(node.target)
            for node in of_type(self.node.body, ast.AnnAssign)
            if isinstance(node.target, ast.Name)
        }

    def mangled(self, name: str) -> str:
        """Return the attribute that `name` means in this class."""
        is_private = name.startswith("__") and not name.endswith("__")
        return f"_{self.cls.__name__.lstrip('_')}{name}" if is_private else name

    def evaluate(self, annotation: ast.expr) -> object:
        return evaluate_annotation(ast.unparse(annotation), self.module.namespace)

    def stores(self, method: ast.FunctionDef) -> Iterator[Store]:
        """Yield the assignments to attributes of `self` in a method, in source order."""
        if is_a(vars(self.cls).get(method.name), (staticmethod, classmethod)):
            return
        targets = [node for node in _self_attributes(method) if isinstance(node.ctx, ast.Store)]
        statements = {
            node.targets[0] if isinstance(node, ast.Assign) else node.target: node
            for node in (walk(method) if targets else ())
            if isinstance(node, (ast.Assign, ast.AnnAssign))
        }
        for node in targets:
            yield Store(self, method, node, statements.get(node))


@dataclass(eq=False)
class Declaration:
    """The spec, whose `path` is empty, or one of its components, which is declared at `span`."""

    loaded: LoadedFile
    cls: type[PyObject]
    span: Span
    report: Callable[[Diagnostic], None]
    path: str = ""
    arguments: Mapping[str, object] = field(default_factory=dict[str, object])
    """The arguments of a component's constructor that are known before `@init` runs."""
    enclosing: tuple[type, ...] = ()
    """The classes of the components on `path`."""
    selections: dict[tuple[str, str], bool] = field(default_factory=dict[tuple[str, str], bool])
    """The answers of an overridden `has_claim` or `has_field` so far, by selector and name."""
    _fields: set[str] = field(default_factory=set[str])

    @cached_property
    def bodies(self) -> list[ClassBody]:
        """The user's and the bundled classes in the MRO, bases first."""
        bodies: list[ClassBody] = []
        for cls in reversed(self.cls.__mro__):
            if body := find_class_body(cls, self.loaded):
                bodies.append(replace(body, replaced=replaced_members(self.cls, cls)))
            elif issubclass(cls, Spec | Component) and cls not in {Spec, Component}:
                self.report(SourceNotFound(cls.__name__, span=self.span))
        return bodies

    def methods(self, body: ClassBody, inherited: Mapping[str, Method]) -> dict[str, Method | None]:
        """Return the methods that one class defines, which may override those in `inherited`.

        `None` stands for an attribute that has a role, or hides one, and has no `def`.
        """
        module = body.module
        site = MethodSite(self.cls, body.cls, module.tree, module.namespace)
        methods: dict[str, Method | None] = {}
        # The live class decides, so that a method which is assigned to it later is not missed.
        for name, function in vars(body.cls).items():
            if name in body.replaced:
                continue
            mark, overridden = mark_of(function), inherited.get(name)
            node = body.definitions.get(name)
            if node is None and (found := site.definition_of(function)):
                node = found[0]  # a mangled name, or a function from elsewhere in the module
            elif node is not None and body.conditional_definitions:
                found = site.definition_of(_unwrapped(function))
                if found and found[0].name == name and found[0] in body.conditional_definitions:
                    node = found[0]
            if node is not None:
                methods[name] = Method(
                    self.path,
                    name,
                    function,
                    mark,
                    node,
                    module,
                    site.within(function, node),
                    overridden,
                )
            elif mark or (overridden and overridden.mark):
                methods[name] = None
        return methods

    def has_field(self, name: str) -> bool:
        """Return whether a field is part of the state, which a component may decide."""
        return self._ask("has_field", name)

    def has_claim(self, name: str) -> bool:
        """Return whether a component leaves a claim switched on."""
        return self._ask("has_claim", name)

    def has_method(self, method: Method) -> bool:
        """Return whether a method is anything but a claim that its component switches off."""
        is_claim = method.mark is not None and method.traits.is_component_claim
        return not is_claim or self.has_claim(method.name)

    def _ask(self, selector: str, name: str) -> bool:
        answer = True
        if self.path and getattr(self.cls, selector) is not getattr(Component, selector):
            answer = is_selected(self.cls, self.arguments, selector, name, self.span, self._fields)
            if not isinstance(answer, bool):
                self.report(answer)
            self.selections[selector, name] = answer is True
        if selector == "has_field" and answer is True:
            self._fields.add(name)
        return answer is True

    def component(
        self, name: str, cls: type, span: Span, arguments: Mapping[str, object]
    ) -> Declaration | None:
        """Return the declaration of the component `name`, or report a cycle and return `None`."""
        if self.enclosing.count(cls) == _MAX_NESTING:
            problem = f"the component `{cls.__name__}` contains itself"
            hint = "remove the field, or use another component type"
            self.report(UnsupportedComponent(problem, hint, span=span))
            return None
        path, enclosing = qualify(self.path, name), (*self.enclosing, cls)
        return Declaration(self.loaded, cls, span, self.report, path, arguments, enclosing)


def qualify(path: str, name: str) -> str:
    """Return the dotted name, relative to the spec, of a member of the object at `path`."""
    return f"{path}.{name}" if path else name


def mark_of(function: object) -> Mark | None:
    """Return what a decorator of the language has recorded on a function, if anything."""
    mark = getattr(function, MARK, None)
    return mark if isinstance(mark, Mark) else None


def marks_of(cls: type) -> dict[str, Mark]:
    """Return the marks of the decorated methods of a class, by name, inherited ones first."""
    members: dict[str, object] = {}
    for base in reversed(cls.__mro__):
        replaced = replaced_members(cls, base)
        members |= {name: it for name, it in vars(base).items() if name not in replaced}
    return {name: mark for name, member in members.items() if (mark := mark_of(member))}


def with_role(methods: Iterable[Method], role: Role) -> list[Method]:
    return [method for method in methods if method.mark and method.mark.role is role]


def find_class_body(cls: type, loaded: LoadedFile) -> ClassBody | None:
    """Return the source of a class, if it is in a user module or is a bundled component."""
    module = loaded.local_module(cls.__module__) or loaded.user_module(cls.__module__)
    if module is None:
        return None
    # A nested class must not be taken for a module-level one of the same name, or the reverse.
    nodes = [node for node in module_classes(module.tree) if node.name == cls.__qualname__] or [
        node for node in of_type(walk(module.tree), ast.ClassDef) if node.name == cls.__name__
    ]
    if len(nodes) > 1:  # The methods tell which branch of an `if` was executed.
        site = MethodSite(cls, cls, module.tree, module.namespace)
        found = (site.definition_of(_unwrapped(member)) for member in vars(cls).values())
        methods = {definition for definition, _ in filter(None, found)}
        nodes.sort(key=lambda node: len(methods.intersection(node.body)))
    return ClassBody(cls, module, nodes[-1]) if nodes else None


def _unwrapped(member: object) -> object:
    return inspect.unwrap(member) if isinstance(member, FunctionType) else member


def initial_stores(initialiser: ast.FunctionDef, bodies: Sequence[ClassBody]) -> Iterator[Store]:
    """Yield the stores of an initialiser and of the methods that it names, breadth first."""
    owners = {method: body for body in bodies for method in body.definitions.values()}
    pending = [initialiser]
    for method in pending:  # grows during iteration
        yield from owners[method].stores(method)
        for node in _self_attributes(method):
            if not isinstance(node.ctx, ast.Store):
                pending += [x for x in owners if x.name == node.attr and x not in pending]


def reassigned_attributes(bodies: Iterable[ClassBody]) -> set[str]:
    """Return the attributes of `self` that a method other than `__init__` assigns."""
    return {
        store.name
        for body in bodies
        for name, method in body.definitions.items()
        if name != "__init__"
        for store in body.stores(method)
    }


def changed_attributes(bodies: Iterable[ClassBody]) -> Iterator[str]:
    """Yield each `name` for which `self.name`, or a part of it, is visibly changed."""
    for node in (node for body in bodies for node in walk(body.node)):
        place = mutated_argument(node)
        if isinstance(node, ast.Attribute | ast.Subscript) and not isinstance(node.ctx, ast.Load):
            place = node
        elif isinstance(node, ast.Attribute) and node.attr in MUTATING_METHODS:
            place = node.value
        while isinstance(place, ast.Attribute | ast.Subscript):
            if isinstance(place, ast.Attribute) and getattr(place.value, "id", None) == "self":
                yield place.attr
            place = place.value


def _self_attributes(method: ast.FunctionDef) -> Iterator[ast.Attribute]:
    """Yield each `self.name` and `super().name` in a method, in source order."""
    self_name = method.args.args[0].arg if method.args.args else None
    nodes = of_type(walk(method), ast.Attribute)
    for node in sorted(nodes, key=lambda node: (node.lineno, node.col_offset)):
        match node.value:
            case ast.Name(id=name) if name == self_name:
                yield node
            case ast.Call(func=ast.Name(id="super"), args=[]) if type(node.ctx) is not ast.Store:
                yield node
            case _:
                pass
