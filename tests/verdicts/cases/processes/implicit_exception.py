"""Exceptions that no `raise` announces reach handlers across a `yield from`. A failed `require` is not an exception:
`except Exception` must not catch it.
"""

from modelcheck import Spec, Steps, invariant, process, require


class Sessions(Spec):
    sessions: dict[int, int] = {0: 1}
    is_open: bool = False
    expired: int = 0
    failed: int = 0

    def share(self) -> Steps[int]:
        yield "wait"
        require(self.is_open)
        if 0 not in self.sessions:
            return 0
        yield "read"
        return 6 // self.sessions[0]

    @process(range(2))
    def handler(self, h: int) -> Steps:
        try:
            yield from self.share()
        except KeyError:
            self.expired += 1
        except Exception as error:
            assert isinstance(error, ZeroDivisionError)
            yield "log"
            self.failed += 1

    @process
    def sweeper(self) -> Steps:
        yield "open"
        self.is_open = True
        yield "drain"
        self.sessions[0] = 0
        yield "expire"
        del self.sessions[0]

    @invariant
    def none_expires(self) -> bool:
        return self.expired == 0

    @invariant
    def none_fails(self) -> bool:
        return self.failed == 0
