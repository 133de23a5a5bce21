"""The `Spec` base class and its decorators, which attach metadata and wrap nothing."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from enum import Enum
from functools import WRAPPER_ASSIGNMENTS
from types import FunctionType
from typing import Any, Literal, TypeVar, cast, overload

from modelcheck.lang.formulas import Formula

ALIASES = "__modelcheck_aliases__"
MARK = "__modelcheck_mark__"
NO_INIT = "_start_with_defaults"
VARIANT = "__modelcheck_variant__"

_Step = TypeVar("_Step", bound=Callable[..., None])
_Method = TypeVar("_Method")
_Claim = TypeVar("_Claim", bound=Callable[..., bool])
_Temporal = TypeVar("_Temporal", bound=Callable[..., Formula])
_C = TypeVar("_C", bound="type[Spec]")
_S = TypeVar("_S")
_A = TypeVar("_A", bound="Spec")


class Role(Enum):
    """The role that a decorator assigns to a method."""

    INIT = "init"
    ACTION = "action"
    INVARIANT = "invariant"
    STEP_INVARIANT = "step_invariant"
    TEMPORAL = "temporal"
    RECOVERABLE = "recoverable"
    FAIR = "fair"
    COVER = "cover"
    FINAL = "final"
    ASSUME = "assume"
    CONSTRAINT = "constraint"
    REFINES = "refines"


@dataclass(frozen=True)
class Mark:
    """The arguments of a method's decorator, stored on the method.

    `abstract` is the unvalidated argument of `@refines`, and `compares_fairness` its `fair`.
    """

    role: Role
    fair: Literal["weak", "strong"] | None = None
    by: str | None = None
    fault: bool = False
    hears: str | None = None
    timeout: bool = False
    lemma: bool = False
    within: bool = False
    abstract: object = None
    compares_fairness: bool = False
    previous: Mark | None = field(default=None, compare=False, repr=False)
    """The different mark that the function had when it was decorated."""


@dataclass(frozen=True)
class VariantMark:
    """The arguments of `@variant`, stored on the class."""

    breaks: tuple[str, ...]
    parameters: tuple[tuple[str, object], ...] = ()
    of: type[Spec] | None = None


class Spec:
    """Base class of specs: annotated fields are state, decorated methods actions and claims.

    Do not instantiate it: only the Python engine and the debugger create instances.
    """

    def _start_with_defaults(self) -> None:
        """Stand in for the `@init` of a spec whose fields all have defaults."""


@overload
def action(method: _Step, /) -> _Step: ...
@overload
def action(
    *,
    fair: Literal["weak", "strong"] | None = None,
    by: str | None = None,
    fault: bool = False,
    hears: str | None = None,
    timeout: bool = False,
) -> Callable[[_Step], _Step]: ...
def action(
    method: _Step | None = None,
    /,
    *,
    fair: Literal["weak", "strong"] | None = None,
    by: str | None = None,
    fault: bool = False,
    hears: str | None = None,
    timeout: bool = False,
) -> _Step | Callable[[_Step], _Step]:
    """Declare an atomic action. The checker tries all values of its parameters.

    `fair` adds a fairness condition for each combination of arguments: the action is eventually
    taken if it stays enabled ("weak") or is enabled infinitely often ("strong"). See also `@fair`.

    `by` names the actor in diagrams: a parameter (default: the first one whose type is a sort), a
    field of one ("m.node"), or any other name ("clock"). `hears` names the sender that
    the action reacts to if that is not an element of a sort ("a traitor").

    `fault` labels an unwanted event, such as a crash, a loss or a lie. Counterexamples are shown
    with as few faults as possible.

    A `timeout` is enabled only if no ordinary action can change the state, like SPIN's `timeout`.
    An action of a component disables it too, as does one that raises, changes only a ghost, or is
    excluded by a constraint. Faults do not, since they need never happen. Other timeouts do not,
    so any timer may expire first. `possible`, fairness and refinement respect this guard.
    """
    decorate = _marking(
        Mark(Role.ACTION, fair=fair, by=by, fault=fault, hears=hears, timeout=timeout)
    )
    return decorate if method is None else decorate(method)


def init(method: _Step) -> _Step:
    """Declare the method that assigns every field. Use `oneof` for several initial states."""
    return _marking(Mark(Role.INIT))(method)


@overload
def invariant(method: _Claim, /) -> _Claim: ...
@overload
def invariant(*, lemma: bool = False) -> Callable[[_Claim], _Claim]: ...
def invariant(
    method: _Claim | None = None, /, *, lemma: bool = False
) -> _Claim | Callable[[_Claim], _Claim]:
    """Declare a claim that must hold in every reachable state, for all parameter values.

    A `lemma` is an auxiliary invariant for proofs. It is checked like any other, but a variant may
    violate it without declaring so.

    In a variant, only `--keep-going` and `--property` report lemmas. JSON lists them last, from a
    second search.
    """
    decorate = _marking(Mark(Role.INVARIANT, lemma=lemma))
    return decorate if method is None else decorate(method)


def step_invariant(method: _Claim) -> _Claim:
    """Declare a claim about every step: `old(self)` is the state before, `self` after."""
    return _marking(Mark(Role.STEP_INVARIANT))(method)


def temporal(method: _Temporal, /) -> _Temporal:
    """Declare an LTL property that every fair behaviour must satisfy, for all parameters."""
    return _marking(Mark(Role.TEMPORAL))(method)


def recoverable(method: _Claim) -> _Claim:
    """Declare a condition that can be reached from every reachable state, for all parameters.

    This is AG EF in CTL. It says that recovery is possible, not that it happens, so fairness plays
    no part.

    Each combination of arguments is checked separately, so the conditions need not be reachable all
    at once. `mc export` only defines the condition.
    """
    return _marking(Mark(Role.RECOVERABLE))(method)


def fair(kind: Literal["weak", "strong"], /) -> Callable[[_Claim], _Claim]:
    """Declare a fairness condition on a set of steps, one for each combination of arguments.

    The method returns whether a step is in the set: `old(self)` is the state before it, `self` the
    state after, and `happened(...)` tests its action. Such a step is eventually taken if one stays
    enabled ("weak") or is enabled infinitely often ("strong"). `@action(fair=...)` is shorthand for
    one set per combination of the action's arguments.
    """
    return _marking(Mark(Role.FAIR, fair=kind))


def cover(method: _Claim) -> _Claim:
    """Declare a condition that must be reachable for some arguments, to rule out vacuity."""
    return _marking(Mark(Role.COVER))(method)


def final(method: _Claim) -> _Claim:
    """Declare the states in which termination is expected, and is not a deadlock."""
    return _marking(Mark(Role.FINAL))(method)


def assume(method: _Claim) -> _Claim:
    """Declare an assumption about the spec's parameters, under which the claims are made."""
    return _marking(Mark(Role.ASSUME))(method)


@overload
def constraint(method: _Claim, /) -> _Claim: ...
@overload
def constraint(*, within: bool = False) -> Callable[[_Claim], _Claim]: ...
def constraint(
    method: _Claim | None = None, /, *, within: bool = False
) -> _Claim | Callable[[_Claim], _Claim]:
    """Declare a constraint: states that violate it are not expanded (TLC's CONSTRAINT).

    If it uses `old(self)`, it constrains steps (ACTION_CONSTRAINT). With `within=True` it is an
    accepted bound, and the verdict is `holds within` instead of `inconclusive`.

    A step that violates it is still checked, and so is its target. The target is expanded only if
    another step reaches it. For fairness, such a step counts as enabled.
    """
    decorate = _marking(Mark(Role.CONSTRAINT, within=within))
    return decorate if method is None else decorate(method)


def refines(
    abstract: type[_A], /, *, fair: bool = False
) -> Callable[[Callable[[_S, _A], None]], Callable[[_S, _A], None]]:
    """Declare a refinement mapping to the spec `abstract`.

    The method assigns every field of an `abstract` state from `self`. Initial states must map to
    initial states, every step must map to an abstract step or a stuttering step, and every abstract
    action must be taken. With `fair=True`, fair behaviours must also map to fair behaviours.

    The method follows the rules for claims. It is an evaluation error if it raises, or assigns a
    value outside a bound. An abstract step that raises matches nothing. An abstract action that is
    never matched is reported like an unreached cover.

    A spec may have one mapping for each of several specs, and may refine its own base class. A
    variant may override a mapping and violate it; it must if `breaks` names it.

    The claims and constraints of `abstract` are ignored. If one of its `@assume`s is false, a note
    warns that its claims do not carry over. Its histories are ignored too: the mapping does not
    assign them, and its steps may record events but not read them. A subclass of a history that
    overrides a method counts as an ordinary component.

    To carry the order of events over, refine a subclass of `abstract` that appends them to a ghost
    list. Give that ghost a default: with an `@init`, the subclass counts as a second spec.

    With `fair=True`, each abstract fairness condition costs about as much as a temporal claim. If
    its arguments come from a guard, CPython first visits every state to list them.
    """
    return _marking(Mark(Role.REFINES, abstract=abstract, compares_fairness=fair))


def variant(
    *,
    breaks: str | tuple[str, ...],
    parameters: Mapping[str, object] | None = None,
    of: type[Spec] | None = None,
) -> Callable[[_C], _C]:
    """Declare a deliberately broken spec that must violate exactly the claims in `breaks`.

    `parameters` overrides parameter values, in addition to or instead of overriding methods. `of`
    names the original spec if the variant does not derive from it.

    `parameters` cannot set a computed constant: return that from a helper, and override the helper.
    A variant may violate lemmas and refinement mappings without declaring so, and is checked even
    if an `@assume` is false. Its covers are ignored, unless `breaks` is empty.
    """
    mark = VariantMark(
        breaks=(breaks,) if isinstance(breaks, str) else tuple(breaks),
        parameters=tuple((parameters or {}).items()),
        of=of,
    )

    def decorate(spec: _C) -> _C:
        setattr(spec, VARIANT, mark)
        return spec

    return decorate


def aliases(**claims: str) -> Callable[[_C], _C]:
    """Give a spec's claims further names: `@aliases(agreement="history.consistency")`.

    An alias selects its claim wherever a name does, also in subclasses. Reports show the claim's
    own name.

    An alias never hides a claim: an exact name or an unambiguous short name wins over it. Several
    aliases may name one claim.
    """

    def decorate(spec: _C) -> _C:
        setattr(spec, ALIASES, getattr(spec, ALIASES, {}) | claims)
        return spec

    return decorate


def member_name(method: Any) -> str:  # noqa: ANN401  # a bound method, or an object like one
    """Return the name of a bound method in its class.  A factory's function has another one."""
    function, cls = getattr(method, "__func__", method), type(method.__self__)
    if getattr(cls, method.__name__, None) is function:
        return method.__name__
    names = (name for name in dir(cls) if getattr(cls, name, None) is function)
    return next(names, method.__name__)


def _marking(mark: Mark) -> Callable[[_Method], _Method]:
    """Return a decorator that attaches `mark` to a method."""

    def decorate(method: _Method) -> _Method:
        previous = getattr(method, MARK, mark)
        if previous == mark or not isinstance(method, FunctionType):
            setattr(method, MARK, mark)
            return method
        # Mark a copy, so that `step = action(fair="weak")(Base.step)` leaves `Base` as it is.
        copy = FunctionType(method.__code__, method.__globals__, closure=method.__closure__)
        for name in (*WRAPPER_ASSIGNMENTS, "__defaults__", "__kwdefaults__"):
            setattr(copy, name, getattr(method, name))
        vars(copy).update(vars(method), **{MARK: replace(mark, previous=previous)})
        return cast("_Method", copy)

    return decorate
