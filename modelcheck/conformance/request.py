"""The request of `mc conform`."""

from __future__ import annotations

from dataclasses import field
from typing import TYPE_CHECKING, Any, TypeAlias

from modelcheck.results.verdict import Limits
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from modelcheck.logs.mapping import Log
    from modelcheck.manifests.parameters import RawParameters

NamedPatterns: TypeAlias = tuple[tuple[str, tuple[str, ...]], ...]


@frozen
class LogKeys:
    """The keys that hold an entry's event, process and time; those that are `None` are inferred.

    Dots lead into nested objects, as in `record.extra.node`.  With `process_by_file`, no key holds
    the process: it is the file's name.
    """

    event_key: str | None = None
    process_key: str | None = None
    time_key: str | None = None
    process_by_file: bool = False

    def with_defaults(self, mapping: Log[Any]) -> LogKeys:
        """Return these keys, and for the others those that a mapping file names."""
        names_process = self.process_key is not None or self.process_by_file
        process = self if names_process else mapping
        return LogKeys(
            self.event_key or mapping.event_key,
            process.process_key,
            self.time_key or mapping.time_key,
            process.process_by_file,
        )


@frozen
class LogOptions:
    """How the entries of logs become ordered events; fields match the options of `mc conform`."""

    mapping: str | None = None
    split: str | None = None
    skew_s: float | None = None
    hidden: tuple[str, ...] = ()
    ignored: tuple[str, ...] = ()
    keys: LogKeys = field(default_factory=LogKeys)
    strict_fail: bool = False


@frozen
class ConformRequest:
    """Logs, as files or folders, to check against a spec.  The limits apply to each log."""

    spec: str
    logs: tuple[str, ...]
    parameters: RawParameters = ()
    options: LogOptions = field(default_factory=LogOptions)
    limits: Limits = field(default_factory=Limits)
    is_each_file_a_log: bool = False
    checks_claims: bool = False
    has_diagrams: bool = False
    """Whether a report will show the explained steps."""
    properties: tuple[str, ...] = ()
    """If any, the only claims to check, whatever that costs."""


@frozen
class ClassifyRequest:
    """Logs to classify without a spec; fields match the options of `mc classify`."""

    logs: tuple[str, ...]
    promises: tuple[str, ...] = ()
    is_complete: bool = False
    crashed: tuple[str, ...] = ()
    senders: tuple[str, ...] = ()
    mapping: str | None = None
    split: str | None = None
    ignored: tuple[str, ...] = ()
    message_key: str | None = None
    keys: LogKeys = field(default_factory=LogKeys)
    limits: Limits = field(default_factory=Limits)
    groups: NamedPatterns = ()
    group_key: str | None = None
    subscriptions: NamedPatterns = ()
    sender_key: str | None = None
    topic_key: str | None = None
    attempt_keys: tuple[str, ...] = ()
    skew_s: float | None = None
    is_recorded: bool = False
    """Whether the events come from `testing.Recorder`, so that no key can have been misread."""
    broadcast: tuple[str, ...] = ()
    deliver: tuple[str, ...] = ()
    strict: bool = False
    exclude: tuple[str, ...] = ()
    allow: tuple[str, ...] = ()
    ignored_keys: tuple[str, ...] = ()

    @property
    def message_field(self) -> str:
        """The key under which an entry has the ID of its message."""
        return self.message_key or "message"

    @property
    def topic_field(self) -> str:
        return self.topic_key or "topic"

    @property
    def has_groups(self) -> bool:
        return bool(self.groups or self.group_key)

    @property
    def members(self) -> list[str]:
        """The names and globs of the processes in all `groups`."""
        return [pattern for _, patterns in self.groups for pattern in patterns]

    def value_field(self, kind: str) -> str:
        """Return the key of what is sent, in the abstraction `broadcast` or `consensus`."""
        return self.message_field if kind == "broadcast" else self.message_key or "value"
