"""While the database cannot be updated, every node shows what runs, or says that it does not know."""
from __future__ import annotations

import os
import signal

import pytest
from alerting import Program, start_sender, warning_codes
from hfcluster import BUILD, Cluster, Node, run, wait_for
from test_released import BEFORE_0_4_0, SINCE_0_4_0, released  # noqa: F401 - a fixture


def shown(node: Node) -> tuple[str, str, str]:
    status = node.status()
    return status["groups"][0]["state_text"], status["resources"][0]["state_text"], node.json("why", "group", "app")["state"]


def kill_app(node: Node) -> None:
    (pid,) = set(run("ip", "netns", "pids", node.ns).stdout.split()) & set(run("pgrep", "-xf", "/bin/sleep 1000000").stdout.split())
    os.kill(int(pid), signal.SIGKILL)


def metrics(node: Node) -> str:
    file = node.folder / "metrics"
    node.exec("timeout", "2", str(BUILD / "bin/holdfast-metrics"), "--socket", str(node.socket), "--file", str(file), check=False)
    return file.read_text()


@pytest.mark.long
@pytest.mark.parametrize("quorum_moves", [False, True])
def test_a_failure_during_an_outage_of_the_array_is_shown_on_all_nodes(quorum_moves):
    with Cluster(2) as c:
        n1, n2 = c.nodes
        n1.start_app("RestartAction=0", "PossibleOwners=n2")
        alerts = Program(n1)
        start_sender(n1)
        c.target.freeze()
        for node in c.nodes:
            wait_for("the node warns", lambda: "quorum-degraded" in warning_codes(node), 60)  # noqa: B023
            assert shown(node) == ("Online",) * 3
        kill_app(n2)
        for node in c.nodes:
            wait_for("the failure is shown", lambda: shown(node) == ("Failed",) * 3)  # noqa: B023
        assert 'holdfast_group_state{group="app",state="Failed"} 1' in metrics(n1)
        wait_for("the alert arrives", lambda: alerts.states("group/app"), 60)
        if quorum_moves:
            n1.block_portal(c.target.address)
        c.target.thaw()
        wait_for("the LUN answers", lambda: "quorum-degraded" not in warning_codes(n1), 60)
        assert not quorum_moves or n1.json("quorum", "status")["owner_name"] == "n2"
        n1.cli("group", "online", "app")
        start_sender(n2)
        assert shown(n1) == shown(n2) == ("Online",) * 3
        wait_for("the alert is resolved", lambda: alerts.states("group/app") == ["firing", "resolved"], 60)


@pytest.mark.long
@pytest.mark.parametrize("released", BEFORE_0_4_0, indirect=True)
def test_the_states_on_a_released_node_are_unknown(released):  # noqa: F811
    with Cluster(2, builds={1: released, 2: released}) as c:
        n1, n2 = c.nodes
        n1.start_app("PossibleOwners=n1")
        c.upgrade(n2, BUILD)
        c.wait_members(c.nodes)
        c.target.freeze()
        wait_for("the state is unknown", lambda: shown(n2) == ("Unknown",) * 3, 60)
        assert "states-unknown" in warning_codes(n2)
        assert 'holdfast_group_state{group="app",state="Unknown"} 1' in metrics(n2)
        c.target.thaw()
        wait_for("the state is known", lambda: shown(n2) == ("Online",) * 3, 60)


@pytest.mark.long
@pytest.mark.parametrize("released", SINCE_0_4_0, indirect=True)
def test_a_released_node_reports_a_failure_during_an_outage_of_the_array(released):  # noqa: F811
    with Cluster(2, builds={1: released, 2: released}) as c:
        n1, n2 = c.nodes
        n1.start_app("RestartAction=0", "PossibleOwners=n1")
        c.upgrade(n2, BUILD)
        c.target.freeze()
        kill_app(n1)
        wait_for("the failure is shown", lambda: shown(n2)[1] == "Failed", 60)
        assert "states-unknown" not in warning_codes(n2)
        c.target.thaw()
