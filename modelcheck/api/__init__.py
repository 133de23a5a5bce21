"""The Python API checks specs and logs from a program, a test or a notebook.

`check` is the Python equivalent of `mc check`:

```pycon
>>> from modelcheck import check
>>> result = check("specs/outbox.py")
>>> result
<specs/outbox.py::Outbox: holds>
>>> result.verdict, result.figures
('holds', Figures(distinct=36, generated=154, depth=6))
>>> check("specs/outbox.py", parameters={"Order": 3}).figures.distinct
120
```

It also accepts a class. In a test, `must_hold` fails with the report and its trace:

```python
from orders.protocol import Outbox


def test_the_outbox_protocol_holds() -> None:
    check(Outbox, variant="all").must_hold()
```
"""
