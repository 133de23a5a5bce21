"""The keys of a manifest, and those of a folder's `modelcheck.toml`.

The parsers accept these keys, and `docs/reference/manifests.md` is generated from their docstrings.
Names follow the manifests of the TLA+ Examples repository where an equivalent exists.
"""

from __future__ import annotations

from typing import TypedDict


def keys_of(*groups: type) -> tuple[str, ...]:
    """Return the keys of some of the classes below, in the order of their declaration."""
    return tuple(key for group in groups for key in group.__annotations__)


class TopLevel(TypedDict, total=False):
    """The manifest of `specs/NAME.py` is `specs/NAME.toml`.

    It lists the spec's *models*. Each is a table `[models.NAME]`, with values for the parameters
    and the expected results. One must be named `default`. An unknown key is an error (MC315).

    ```toml
    claims = "b0dd07be"

    [models.default]
    time = "fast"
    result = "success"
    distinctStates = 288
    totalStates = 1146
    stateDepth = 10
    orbits = 80
    holds = ["consistent"]
    covers = { all_committed = 10, all_aborted = 3 }
    untested = []
    vacuityChecked = true
    ```

    Besides `models`, the top level has these optional keys:
    """

    claims: str
    """A digest of the spec's claims, which must come before the first table.

    Start with `claims = ""`. If the digest differs, the gate fails (MC371), and prints the files to
    review and the new line.

    It covers the claims, covers, assumptions and fields, the helpers, constants and types that they
    use, and the arguments of histories. Every method of a field's class counts, such as a node's
    handler. Comments, docstrings, formatting, actions and variants do not.
    """
    mutation: Mutation
    """The table for mutation testing."""
    classify: Classify
    """The table that chooses the model for `mc classify`."""
    hunts: dict[str, Hunt]
    """A table for each hunted variant."""


class Settings(TypedDict, total=False):
    """These keys say how a model is checked."""

    time: str
    """`"fast"` if every gate checks the model, or `"slow"` if only `mc gate --all` does."""
    parameters: dict[str, object]
    """Values as for `-p`: integers, `true`, strings such as `"FAST"`, and lists for tuples.

    Quote a dotted name: `{ "switches.N" = 3 }`. The `default` model has no parameters. With
    `--model NAME`, `-p` overrides single values. Those of `@variant(parameters=...)` are never
    overridden.
    """
    mode: str
    """`"exhaustive search"`, which is the default and the only mode."""


class Holds(TypedDict, total=False):
    """A model needs only the key `holds`.

    Such a *short* model is fast by default. The gate fails if a listed claim does not hold, or an
    unlisted one does. It also fails if a cover is unreached, an action is never taken, or a variant
    does not violate the claims in its `breaks`.

    If `default` is the only model, its keys may stand at the top level, except for `time`,
    `parameters`, `mode` and those of a full model. This manifest is complete:

    ```toml
    holds = ["consistent"]
    ```
    """

    holds: list[str]
    """Every claim that holds."""


class FullResult(TypedDict, total=False):
    """A model with any of these keys is *full*, unless it has only violations.

    A full model needs `time`, `holds`, `result` and the three counts. The counts are those of
    `mc check SPEC --variant all --keep-going --symmetry off --json`. Review each one, ideally
    against an independent source.

    A model with `orbits` may omit all three, and is then searched only with symmetry reduction, as
    a short model is. `--write` omits them if that other search reaches a limit, or has 2,048,000
    states and more than four times the recorded number.
    """

    result: str
    """`"success"`, or the most severe failure.

    The failures are `"safety failure"`, `"deadlock failure"`, `"liveness failure"` and
    `"evaluation failure"`. It is `"assumption failure"` if nothing is violated, but an `@assume` is
    false.
    """
    distinctStates: int
    """The number of distinct states, without symmetry reduction."""
    totalStates: int
    """The number of generated states, without symmetry reduction."""
    stateDepth: int
    """The depth of that search."""
    orbits: int
    """The number of distinct states with symmetry reduction.

    Omit it if no sort is symmetric, or the spec is not compiled. If it is missing otherwise, the
    gate adds a note.
    """
    violated: dict[str, int | str]
    """Each violated claim, with the length of its shortest counterexample.

    `deadlock` and `evaluation` count as claims. The length for a `@temporal` claim is `"loop"`,
    unless its counterexample is a finite bad prefix.
    """


class NoViolation(TypedDict, total=False):
    """A search of asyncio code is never exhaustive, so no claim of such a spec holds.

    Its model can expect that no violation is found. `--write` records this:

    ```toml
    [models.default]
    result = "no violation found"
    checked = ["charged_once"]
    ```

    The search must then end by itself and reach every cover, and no states may be seen to merge
    wrongly. The spec's claims must all be invariants, and its constraints must have `within=True`.
    **This does not show that any claim holds.** The model is otherwise like a short one, but has no
    `holds`, and no keys for covers and vacuity.
    """

    checked: list[str]
    """The claims that the search checks. Without this key, they are not compared."""


class Coverage(TypedDict, total=False):
    """These keys say what a short or full model exercises."""

    covers: dict[str, int]
    """Each reached cover, with the length of its shortest witness."""
    unreachable: list[str]
    """The covers that are expected to be unreachable.

    `"counted.vote"` means that under the refinement mapping `counted`, no step corresponds to the
    abstract action `vote`.
    """
    dead: list[str]
    """The actions that are expected never to be taken."""
    untested: list[str]
    """The claims that are expected not to be exercised, or `[]` for none.

    It may also name `@final` methods, `@fair` sets and `"deadlock"`. Without this key, such a claim
    gives a note instead of a failure.
    """
    vacuous: list[str]
    """The claims that are expected to hold vacuously, because of fairness or a constraint.

    `[]` means none. Without this key, such a claim gives a note instead of a failure.
    """
    within: list[str]
    """The spec's `@constraint` methods, if they exclude states.

    The gate then compares the results within them, and prints a note. Without this key, such a run
    fails, unless the spec has `@constraint(within=True)`.
    """
    vacuityChecked: bool
    """`true` if `untested` and `vacuous` come from all the vacuity checks, and are enforced.

    `mc init` writes it. So does `--write`, if the spec is compiled and the model has one of the two
    lists. Without the key, some findings are only notes, because the model may date from a time
    when the spec was not compiled.

    Only a compiled spec gets all the checks. A model with this key is therefore inconclusive
    (MC325) once its spec is no longer compiled. `--write` then removes the key.
    """


class Proofs(TypedDict, total=False):
    """The gate proves claims again, with the whole of `--time`.

    If a proof does not finish, the exit code is 20.
    """

    proved: list[str]
    """The claims that one-step induction proves from the spec's lemmas.

    It may include `"evaluation"` and, with a sort in `forAll`, temporal claims.
    """
    forAll: list[str]
    """With `proved`, the sorts and constants for `--for-all`, such as `["N", "T", "F"]`."""


class Variants(TypedDict, total=False):
    """A variant has a table with the keys of a full model, and those for covers and vacuity.

    ```toml
    [models.default.twins.EarlyCommit]
    result = "safety failure"
    distinctStates = 348
    totalStates = 1359
    stateDepth = 10
    orbits = 95
    violated = { consistent = 7 }
    covers = { all_committed = 8, all_aborted = 3 }
    ```

    `violated` has the claims in the variant's `breaks`, and any violated lemmas and refinement
    mapping. `time`, `holds`, `proved` and `forAll` are not allowed.
    """

    twins: dict[str, object]
    """A table for each variant. A full `default` model must list all that are not hunted."""


class Siblings(TypedDict, total=False):
    """If a file has several specs, a model's own keys describe the first.

    `claims` covers all the specs, and `twins` lists the variants of all. A base class that
    `mc check` skips has no table.
    """

    specs: dict[str, object]
    """A table for each other spec, in every model. `--write` adds these tables.

    It is `[models.NAME.specs.Class]`, or `[specs.Class]` in a short manifest. It has `holds`, the
    keys of a full model, and those for covers and vacuity.
    """


class Resources(TypedDict, total=False):
    """A large model may have these keys, which are strings as for the options of `mc check`."""

    store: str
    """The folder for `--store`, relative to the manifest."""
    cluster: str
    """The address for `--cluster`, such as `"local:2"`."""
    memory: str
    """The limit for `--memory`, such as `"4G"`."""


class Reduction(TypedDict, total=False):
    """A model of a quorum protocol may have far fewer states without its dead messages."""

    dropDeadMessages: bool
    """`true` to search the spec and its variants as `--drop-dead-messages` does.

    The gate obeys it, and so do `mc check` and `mc debug` with `--model`, unless another option
    excludes it. It cannot be combined with `store` or `cluster`.

    The counts are then the reduced ones, and there is no `orbits`. The lengths in `violated` and
    `covers` are those of the traces that this search finds, which need not be shortest ones.
    `untested` omits `"deadlock"` and the claims that read a network. Run `--write` after adding or
    removing the key.

    A claim that could see a dropped message makes the gate inconclusive. A class that does not
    qualify is searched as usual, with a note.
    """


class Hunt(TypedDict, total=False):
    """A hunt checks a variant whose bug needs a model that is too large to exhaust.

    ```toml
    [hunts.VolatileLog]
    parameters = { Server = 5, ENTRIES = 2 }
    ```

    The hunt must violate each claim in the variant's `breaks` within the gate's `--time`, or else a
    minute. It does not show that the other claims hold. The default model then need not list the
    variant, and checks it only if it does. `--write` keeps the table.
    """

    parameters: dict[str, object]
    """Values as for a model."""
    seed: int
    """The seed of the hunt, by default 0."""
    time: str
    """`"fast"`, the default, or `"slow"`, as for a model."""


class Classify(TypedDict, total=False):
    """`[classify]` names the model that `mc classify` uses instead of the default one.

    The default may be too small to tell which guarantees a protocol has: with one message, every
    order holds.

    ```toml
    [classify]
    parameters = { Message = 2 }
    ```

    `-p` overrides single parameters, and `--model default` ignores the table. The gate checks only
    the table's form, and `--write` keeps it.
    """

    model: str
    """One of the manifest's models, whose `parameters` and `within` apply."""
    parameters: dict[str, object]
    """Values as for a model, which override those of `model`."""


class Mutation(TypedDict, total=False):
    """`[mutation]` sets the score below which `mc mutate` and `mc gate --all` fail."""

    floor: int
    """The percentage of mutants that must be killed, from 1 to 100."""


class Folder(TypedDict, total=False):
    """`modelcheck.toml` configures the folder that contains it. All keys are optional.

    ```toml
    [folder]
    leastSpecs = 30
    leastRuns = 172
    leaveOut = ["drafts", "tests/test_*.py"]
    ```

    The file is not read when the gate checks a single spec, as in `mc gate specs/isis.py`.
    """

    leastSpecs: int
    """The gate fails if fewer files define a spec (MC365)."""
    leastRuns: int
    """The gate fails if it performs fewer runs, as when a model is deleted or marked slow."""
    leaveOut: list[str]
    """Relative paths of files and folders to skip, in which `*` matches part of a name.

    A note lists what was skipped.
    """
    pages: str
    """The relative path of pages that summarise the results of all specs.

    `"../reports/verified"` means `verified.md` and `verified.html`. With the suffix `.md`, no HTML
    page is created, but an existing one is still checked. `mc gate FOLDER --write` generates the
    pages, and the gate fails if they are out of date (MC387).
    """
