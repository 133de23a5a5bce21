from modelcheck import Spec, action, assume, invariant

N = 3
POLICY = {False: "majority", True: "sample"}[N >= 20]


class Write(Spec):
    acks: int = 0
    done: bool = False

    @assume
    def some_replica(self) -> bool:
        return N >= 1

    @action
    def ack(self) -> None:
        if self.acks < N:
            self.acks += 1

    @action
    def finish(self) -> None:
        if 2 * self.acks > N or (POLICY == "sample" and self.acks >= 5):
            self.done = True

    @invariant
    def waits_for_a_majority(self) -> bool:
        return not self.done or 2 * self.acks > N
