"""Diagnostics for invalid command-line arguments and the files they name."""

from __future__ import annotations

from modelcheck.source.diagnostic import Diagnostic


class UnknownProperty(Diagnostic):
    """`--property` names no claim of the spec."""

    code = "MC301"
    message_template = "`{spec}` has no property `{name}`; it has {present}"
    help_template = "{advice}"

    spec: str
    name: str
    present: str
    advice: str


class UnknownConstraint(Diagnostic):
    """`--within` names no constraint of the spec."""

    code = "MC386"
    message_template = "`{spec}` has no constraint `{name}`; it has {present}"
    help_template = "{advice}"

    spec: str
    name: str
    present: str
    advice: str


class UnknownVariant(Diagnostic):
    """`--variant` names no variant of the spec."""

    code = "MC302"
    message_template = "`{spec}` has no variant `{name}`; it has {present}"
    help_template = "{advice}"

    spec: str
    name: str
    present: str
    advice: str


class NoNativeEngine(Diagnostic):
    """`--engine native` is set, but that engine cannot run this spec or on this machine."""

    code = "MC303"
    message_template = "compiled code cannot run `{spec}`: {why}"
    help_template = "{advice}"

    spec: str
    why: str
    advice: str = "omit `--engine`, or use `--engine python`"


class SymmetryUnsupported(Diagnostic):
    """Symmetry reduction is requested of the Python engine."""

    code = "MC304"
    message_template = "a search that is not compiled has no symmetry reduction"
    help_template = "omit `--engine python`, or use `--symmetry off`"


class UnwritableReport(Diagnostic):
    """The output path is not writable."""

    code = "MC306"
    message_template = "the output cannot be written to `{path}`: {why}"
    help_template = "choose a path in an existing, writable folder"

    path: str
    why: str


class UnreadableTrace(Diagnostic):
    """A saved report cannot be read."""

    code = "MC307"
    message_template = "`{path}` cannot be read: {why}"
    help_template = (
        "pass a complete file that `mc check SPEC --report json -o FILE` wrote; "
        "`mc replay` also reads TLC and ITF traces"
    )

    path: str
    why: str


class UnknownCode(Diagnostic):
    """`mc explain` is called with an unknown code."""

    code = "MC308"
    message_template = "there is no error code `{requested}`"
    help_template = "codes go from {first} to {last}; an error shows its own in brackets"

    requested: str
    first: str
    last: str


class NothingToDebug(Diagnostic):
    """The claim or cover to debug has no trace."""

    code = "MC309"
    message_template = "no trace of `{spec}` shows {what}: {why}"
    help_template = "{fix}"

    spec: str
    what: str
    why: str
    fix: str = "name a property that is violated or a cover that is reached"


class NoSuchStep(Diagnostic):
    """`--step` is beyond the end of the trace."""

    code = "MC310"
    message_template = "the trace has no step {step}: it ends with step {last}"
    help_template = "choose a step from 0, the initial state, to {last}"

    step: int
    last: int


class ExpectedSingleSpec(Diagnostic):
    """A folder is given where one spec is needed."""

    code = "MC311"
    message_template = "`{path}` is a folder, and this command takes one spec"
    help_template = "name one of its files, as in `{path}/spec.py`"

    path: str


class ExclusiveOptions(Diagnostic):
    """Two options are mutually exclusive."""

    code = "MC312"
    message_template = "`{first}` and `{second}` cannot be combined: {why}"
    help_template = "remove one of them"

    first: str
    second: str
    why: str


class TraceParameterMismatch(Diagnostic):
    """A saved trace does not fit the spec with the overridden parameters."""

    code = "MC337"
    message_template = (
        "the trace in `{path}` was saved with {then}, and does not fit {now}: {problem}"
    )
    help_template = "omit `-p` to use the parameters in the report"

    path: str
    then: str
    now: str
    problem: str


class VariantOfVariant(Diagnostic):
    """`--variant` is used on a class that is itself a variant."""

    code = "MC338"
    message_template = "`{spec}` is a variant itself; `--variant` selects the variants of a spec"
    help_template = "omit `--variant`, or run `mc check {path!t} --variant {spec}`"

    path: str
    spec: str


class ParameterFixedByVariant(Diagnostic):
    """`-p` sets a parameter that the variant overrides."""

    code = "MC339"
    message_template = "`{spec}` sets `{name}` to {own} itself, so that {text} has no effect"
    help_template = "omit `-p {name}`, or change `parameters` in its @variant"

    spec: str
    name: str
    own: str
    text: str


class OverwrittenFile(Diagnostic):
    """The output would overwrite an input or a hand-written file."""

    code = "MC373"
    message_template = "the output would replace `{path}`, {what}"
    help_template = "{advice}"

    path: str
    what: str
    advice: str


class TraceNoLongerReproduces(Diagnostic):
    """A saved trace no longer violates its claim or reaches its cover."""

    code = "MC375"
    message_template = "the trace does not {verb} `{name}` of `{spec}` any more"
    help_template = "the spec has changed: check it again, and save the new trace"

    spec: str
    verb: str
    name: str


class TimeoutBeforeLoad(Diagnostic):
    """The time limit expired before the spec was loaded or compiled."""

    code = "MC385"
    message_template = "the time limit was reached before `{spec}` was {stage}"
    help_template = "raise `--time`, or {alternative}"

    spec: str
    stage: str = "loaded"
    alternative: str = "find out why the file is slow to import"


class InvalidSweepRange(Diagnostic):
    """A sweep range is empty or malformed."""

    code = "MC327"
    message_template = "`{name}={text}` {why}"
    help_template = "write the lower bound first, as in `-p {name}={example}`"

    name: str
    text: str
    why: str
    example: str


class TooManyCells(Diagnostic):
    """A sweep has more than `MAX_CELLS` cells."""

    code = "MC328"
    message_template = "these ranges make {count} cells, but the limit is {limit}"
    help_template = "shorten the ranges, or split them into several sweeps"

    count: str
    limit: str


class NothingToSweep(Diagnostic):
    """A sweep has no parameter with a range."""

    code = "MC329"
    message_template = "no parameter has a range, so there is nothing to sweep"
    help_template = "give one a range, as in `-p Process=3..7`, or use `mc check`"
