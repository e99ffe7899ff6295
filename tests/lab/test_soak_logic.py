"""Tests the plan and the calculations of the soak test, without machines."""
from collections import Counter

from soak_logic import Result, acknowledgement_times, outages, plan, runs_twice, summary
from soak_steps import KINDS, power_failure


def test_the_seed_decides_the_plan():
    assert plan(KINDS, 1, 100) == plan(KINDS, 1, 100) != plan(KINDS, 2, 100)


def test_100_steps_have_every_kind_in_every_role():
    for seed in range(20):
        steps = plan(KINDS, seed, 100)
        assert Counter(step.action for step in steps) == {kind.action: kind.count for kind in KINDS}
        assert {(step.action, step.role) for step in steps} == {(kind.action, role) for kind in KINDS for role in kind.roles}


def test_any_length_has_a_power_failure_and_the_most_kinds():
    for length in (1, 16, len(KINDS), 250):
        actions = [step.action for step in plan(KINDS, 1, length)]
        assert len(actions) == length and power_failure in actions
        assert len(set(actions)) == min(length, len(KINDS))


def test_outages_are_in_guest_time():
    times = acknowledgement_times("10.0 1\n11.0 2\n23.0 3\n25.0 4\n31.0 5\n99")
    assert outages(times, 6) == [2, 1]


def test_a_move_is_not_a_second_instance():
    assert runs_twice([("n1", "7"), ("n2", "8"), ("n1", "7")])
    assert not runs_twice([("n1", "7"), ("n2", "8"), ("n1", None)])
    assert not runs_twice([("n1", "7"), ("n2", "8"), ("n1", "9")])
    assert not runs_twice([("n1", "7"), ("n2", None), ("n1", "7"), ("n2", None)])


def test_the_summary_explains_only_the_long_outages():
    results = [Result("backup", [], []), Result("move", [1, 1, 2, 4], ["moved"]), Result("hang", [9, 2, 5], ["removed"])]
    head, outlier, event = summary(results)
    assert "median 2.0 s" in head
    assert outlier.startswith("hang") and outlier.endswith("9.0 s, 5.0 s") and event.strip() == "removed"
    assert len(list(summary([]))) == 1
