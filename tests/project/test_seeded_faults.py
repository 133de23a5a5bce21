"""The table of `tests/campaigns/seeded_faults.py` matches the source."""

from __future__ import annotations

import pytest
from campaigns.seeded_faults import FAULTS, PACKAGE, Fault


@pytest.mark.parametrize("fault", FAULTS, ids=lambda fault: fault.name)
def test_the_old_text_of_a_fault_occurs_once_in_its_file(fault: Fault) -> None:
    assert (PACKAGE / fault.file).read_text(encoding="utf-8").count(fault.old) == 1
