"""`except` and `finally` run in the step that leaves the `try`."""

from modelcheck import Spec, Steps, invariant, oneof, process, require


class Pool(Spec):
    free: int = 1
    failures: int = 0

    @process(range(2))
    def handler(self, i: int) -> Steps:
        yield "acquire"
        require(self.free > 0)
        self.free -= 1
        try:
            yield "query"
            if oneof([False, True]):
                raise TimeoutError
            yield "commit"
        except TimeoutError:
            self.failures += 1
        finally:
            self.free += 1

    @invariant
    def within_size(self):
        return 0 <= self.free <= 1
