"""One action sets a global, and a later one resets it.

In CPython, enable(), write() violates `one_copy`.  The global is not part of the state, so the spec
is rejected (MC402).
"""

from modelcheck.lang import Spec, action, invariant


class Flags:
    def __init__(self):
        self.dual_write = False

    def set(self, value):
        self.dual_write = value


FLAGS = Flags()


class Migration(Spec):
    copies: int = 0

    @action
    def write(self) -> None:
        self.copies = 2 if FLAGS.dual_write else 1

    @action
    def enable(self) -> None:
        FLAGS.set(True)

    @action
    def disable(self) -> None:
        FLAGS.set(False)

    @invariant
    def one_copy(self) -> bool:
        return self.copies <= 1


if __name__ == "__main__":
    s = Migration()
    s.enable(), s.write()
    print("one_copy:", s.one_copy())
