"""Two transfers take locks in opposite orders while a heartbeat runs."""

from modelcheck import Spec, Steps, final, process, require

ORDERS = (("a", "b"), ("b", "a"))


class Transfers(Spec):
    held: set[str] = set()
    beating: bool = False

    def lock(self, name: str) -> Steps:
        yield "lock"
        require(name not in self.held)
        self.held.add(name)

    @process(ORDERS)
    def transfer(self, order: tuple[str, str]) -> Steps:
        first, second = order
        yield from self.lock(first)
        yield from self.lock(second)
        yield "unlock"
        self.held -= {first, second}

    @process
    def heartbeat(self) -> Steps:
        while True:
            yield "beat"
            self.beating = True
            yield "sleep"
            self.beating = False

    @final
    def over(self) -> bool:
        return all(self.transfer[order].at("done") for order in ORDERS)
