"""A mapping for `mc classify`, in which one line delivers a batch."""

from modelcheck.logs import Log, Step, step

log = Log()


@log.event
def produced(offset: int) -> Step[object]:
    return step("broadcast", offset)


@log.event
def polled(offsets: list[int]) -> list[Step[object]]:
    return [step("deliver", offset) for offset in offsets]
