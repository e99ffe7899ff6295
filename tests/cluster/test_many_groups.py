"""What holds for one group has to hold for a hundred."""
from __future__ import annotations

import pytest
from bench_groups import crash

pytestmark = pytest.mark.serial


def test_the_programs_of_a_crashed_node_have_ended_before_another_starts_them():
    ended, elsewhere = crash(100)
    assert ended < elsewhere
