"""A parser for `service.log`, and the steps that its events stand for."""

import re

from jobs import Job, Jobs, Worker

from modelcheck.logs import ANY, Log, Step, sees, step

log = Log(Jobs, hidden=[Jobs.take], ignore=["ping"])


@log.parser
def parse(line: str) -> dict[str, object] | None:
    match = re.match(r"\[(\w+)\] (\w+)(?: job=(\w+))? total=(\d+)", line)
    if match is None:
        return None
    entry = {"process": match[1], "event": match[2], "total": int(match[4])}
    return entry | ({"id": match[3]} if match[3] else {})


@log.event
def done(who: Worker, total: int, id: Job = ANY) -> Step[Jobs]:
    return step(Jobs.finish, who, id).gives(lambda s: s.finished[who], total)


@log.event("status", "shutdown")
def report(who: Worker, total: int) -> Step[Jobs]:
    return sees(lambda s: s.finished[who], total)
