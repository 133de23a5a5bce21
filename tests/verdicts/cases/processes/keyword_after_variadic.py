"""A named keyword follows one that `**` collects."""

from modelcheck.lang import Spec, invariant, process


class S(Spec):
    r: int = 0

    def fetch(self, key=1):
        yield "f"
        self.r += key

    def retry(self, f, *args, tries=1, **kw):
        yield from f(*args, **kw)

    @process
    def p(self):
        yield "a"
        yield from self.retry(self.fetch, key=2, tries=3)

    @invariant
    def differs_from_cpython(self) -> bool:
        return self.r != 2
