"""A local is live across 16 labels."""

from modelcheck import Spec, Steps, invariant, process


class Rollout(Spec):
    latest: int = 1
    installed: int = 0

    @process
    def deploy(self) -> Steps:
        yield "read"
        version = self.latest
        yield "s0"
        yield "s1"
        yield "s2"
        yield "s3"
        yield "s4"
        yield "s5"
        yield "s6"
        yield "s7"
        yield "s8"
        yield "s9"
        yield "s10"
        yield "s11"
        yield "s12"
        yield "s13"
        yield "s14"
        yield "s15"
        self.installed = version

    @invariant
    def not_ahead(self) -> bool:
        return self.installed <= self.latest
