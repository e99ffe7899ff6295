"""The first lines of `holdfast status` name the affected service and the cause."""
import re

import pytest
from broken_clusters import FAULTS, broken, state_of
from hfcluster import ROOT, wait_for
from scenario import two_with_web


@pytest.mark.parametrize("fault", [name if name in ("standby", "program") else pytest.param(name, marks=pytest.mark.long) for name in FAULTS])
def test_the_first_five_lines_name_the_service_and_the_cause(fault):
    with broken(fault) as (cluster, state, cause):
        node = cluster.nodes[0]

        def head():
            text = "\n".join(node.cli("status").stdout.splitlines()[:5])
            return text if cause in text.lower() and state_of(node) == state else None

        try:
            text = wait_for("the status names the cause", head, 60, 0.5)
        finally:
            print(node.cli("status").stdout)
        assert "web is" in text and "next:" in text and "epoch" not in text


def test_a_test_removes_its_note():
    with two_with_web() as cluster:
        node = cluster.nodes[0]
        node.cli("alert", "add", "ops", "--program", "/bin/true")
        status = node.status()
        assert {problem["code"] for problem in status["health"]["problems"]} == {"failover-untested", "alert-untested"}
        assert (status["health"]["severity"], status["warnings"]) == ("ok", [])
        assert "not tested" in node.cli("alert", "list").stdout
        node.cli("alert", "test", "ops")
        node.cli("group", "move", "web")
        assert node.status()["health"]["problems"] == []
        node.cli("resource", "offline", "web-ip")
        assert "the needed resource 'web-ip' is set to stay offline" in node.cli("status").stdout
        node.cli("group", "online", "web")
        for command, state in ("cluster maintenance", "maintenance"), ("cluster maintenance --off", "protected"), ("group offline web", "offline"):
            node.cli(*command.split())
            assert state_of(node) == state


@pytest.mark.long
def test_a_node_that_sees_the_owner_only_on_the_quorum_points_to_the_network():
    with two_with_web() as cluster:
        first, second = cluster.nodes
        second.stop()
        cluster.partition([first], [second])
        second.start()
        wait_for("the status names the network", lambda: "n1 is alive" in second.cli("status", check=False).stdout, 30, 0.5)
        assert "No groups" not in second.cli("status").stdout


def test_the_manual_lists_every_code():
    warnings = (ROOT / "daemon/model/codes/codes.h").read_text().partition("// namespace warning")[0]
    codes = re.findall(r'= "([a-z-]+)";', warnings + (ROOT / "daemon/model/health/problem_kinds.h").read_text())
    assert sorted(codes) == sorted(re.findall(r"^\| `([a-z-]+)`", (ROOT / "docs/reference/warnings.md").read_text(), re.MULTILINE))
