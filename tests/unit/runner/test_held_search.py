"""Each search that is held back is either passed on or closed."""

from unittest.mock import Mock

import pytest

from modelcheck.engines.options import Options
from modelcheck.runner.accelerator.held_search import HeldSearch


@pytest.mark.parametrize("has_receiver", [False, True])
def test_a_search_that_nobody_receives_is_closed(*, has_receiver: bool) -> None:
    held = HeldSearch(Options(on_searched=Mock() if has_receiver else None))
    first, second = Mock(), Mock()
    assert held.options.on_searched is not None
    held.options.on_searched(first)
    held.options.on_searched(second)
    held.accept()
    assert first.close.called != has_receiver
    second.close.assert_called_once()
