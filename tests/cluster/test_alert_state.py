"""Alerts follow the state of the cluster, whatever happens to their senders and receivers."""
from __future__ import annotations

import datetime
import os
import random

import pytest
from alerting import Alertmanager, Hook, Program, add_groups, recipient, start_sender, warning_codes
from hfcluster import Cluster, Node, run, wait_for
from releases import find_package
from unpacked import Unpacked

QUICK = ("--warning-delay", "2", "--repeat", "2")
SECOND_PORTAL = "10.99.2.254"
PLANNED = {"single-node", "node-stopped", "node-draining", "node-maintenance", "node-leaving"}


@pytest.fixture(scope="module")
def programs(tmp_path_factory) -> Unpacked:
    return Unpacked(tmp_path_factory.mktemp("alertmanager"), "prometheus-alertmanager")


def test_a_refused_alert_is_shown_and_retried_and_a_second_failure_is_a_new_alert():
    with Cluster(1) as c, Hook(c) as hook:
        (node,) = c.nodes
        node.cli("alert", "add", "hook", "--webhook", hook.url)
        hook.answer(302)
        assert "302" in node.cli("alert", "test", "hook", check=False).stderr
        node.cli("group", "create", "web")
        node.cli("resource", "create", "web", "--group", "web", "--type", "generic-program", "CommandLine=/bin/false", "RestartAction=0")
        node.cli("group", "online", "web", check=False)
        start_sender(node)
        wait_for("the status warns", lambda: "alert-delivery-failed" in warning_codes(node))
        assert "302" in recipient(node, "hook")["error"] and recipient(node, "hook")["pending"] == 1
        assert "302" in node.cli("alert", "list").stdout
        hook.answer(200)
        wait_for("the alert arrives", lambda: hook.alerts("web") and "alert-delivery-failed" not in warning_codes(node))
        node.cli("resource", "set", "web", "CommandLine=/bin/sleep 1000000")
        node.cli("group", "online", "web")
        wait_for("the resolution arrives", lambda: len(hook.alerts("web")) == 2)
        node.cli("resource", "fail", "web")
        wait_for("the second failure arrives", lambda: len(hook.alerts("web")) == 3)
        first, resolved, second = hook.alerts("web")
        assert [alert["status"] for alert in (first, resolved, second)] == ["firing", "resolved", "firing"]
        assert all(first[field] == resolved[field] for field in ("fingerprint", "labels", "startsAt"))
        assert second["fingerprint"] != first["fingerprint"]


@pytest.mark.long
def test_a_storm_is_one_chat_message_and_separate_alerts_that_survive_a_restart_of_alertmanager(programs):
    with Cluster(1) as c, Alertmanager(c, programs) as manager, Hook(c) as hook:
        (node,) = c.nodes
        groups = [f"g{number}" for number in range(6)]
        add_groups(node, *groups)
        node.cli("alert", "add", "manager", "--alertmanager", f"{manager.url}/#/alerts")
        node.cli("alert", "add", "chat", "--slack", hook.url)
        hanging = c.folder / "hanging"
        hanging.write_text("#!/bin/sh\nexec sleep 1000\n")
        hanging.chmod(0o755)
        node.cli("alert", "add", "a-hanging-one", "--program", str(hanging))
        for group in groups:
            node.cli("resource", "fail", group)
        wait_for("all have failed", lambda: {group["state_text"] for group in node.status()["groups"]} == {"Failed"})
        begun = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0)
        sender = start_sender(node, "--repeat", "2")
        wait_for("six alerts are active", lambda: manager.active() == [f"group/{group}" for group in groups], 20)
        starts = {alert["labels"]["object"]: alert["startsAt"] for alert in manager.alerts()}
        assert begun <= datetime.datetime.fromisoformat(starts["g1"]) <= datetime.datetime.now(datetime.timezone.utc)
        (digest,) = wait_for("the chat message arrives", hook.posted)
        assert digest["text"].startswith("6 alerts") and all(f"group {group} " in digest["text"] for group in groups)
        node.cli("group", "online", groups.pop(0))
        wait_for("five alerts remain", lambda: manager.active() == [f"group/{group}" for group in groups])
        manager.start()
        wait_for("the alerts are repeated", lambda: manager.active() == [f"group/{group}" for group in groups])
        assert all(alert["startsAt"] == starts[alert["labels"]["object"]] for alert in manager.alerts())
        sender.terminate()
        assert sender.wait(10) == 0


@pytest.mark.long
def test_a_warning_that_only_a_standby_has():
    with Cluster(2, second_portal=True) as c:
        n1, n2 = c.nodes
        own, problem = Program(n1), "warning/quorum-paths-failed/n2"
        start_sender(n1, *QUICK)
        reporter = start_sender(n2, *QUICK)
        n2.block_portal(SECOND_PORTAL)
        wait_for("the alert arrives", lambda: own.states(problem) == ["firing"], 90)
        assert "quorum-paths-failed" not in warning_codes(n1)
        reporter.kill()
        reporter.wait()
        start_sender(n2, *QUICK)
        for owner in ("n2", "n1"):
            n1.cli("quorum", "move", owner)
            wait_for("the quorum has moved", lambda: n1.json("quorum", "status")["owner_name"] == owner)
        n2.unblock_portal()
        wait_for("the alert is resolved", lambda: "resolved" in own.states(problem), 90)
        assert own.states(problem) == ["firing", "resolved"]


@pytest.mark.long
def test_a_stopped_reporter_does_not_keep_a_common_warning_active():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        own, problem = Program(n1), "warning/cluster-maintenance"
        start_sender(n1, *QUICK)
        reporter = start_sender(n2, *QUICK)
        n1.cli("cluster", "maintenance")
        wait_for("n2 reports the warning", lambda: own.states(problem) and "alerts/reports/n2/1" in n1.json("db", "export", "alerts"))
        reporter.kill()
        n1.cli("cluster", "maintenance", "--off")
        wait_for("the alert is resolved", lambda: own.states(problem) == ["firing", "resolved"])


@pytest.mark.long
def test_alerts_are_sent_while_the_database_cannot_be_changed():
    with Cluster(2) as c:
        n1, _ = c.nodes
        own, problem = Program(n1), "warning/quorum-degraded"
        for node in c.nodes:
            start_sender(node, *QUICK)
        c.target.freeze()
        wait_for("the alert arrives", lambda: own.states(problem), 90)
        c.target.thaw()
        wait_for("the alert is resolved", lambda: "resolved" in own.states(problem), 90)
        assert own.states(problem) == ["firing", "resolved"]


@pytest.mark.long
def test_a_refused_alert_of_the_drill_is_retried():
    with Cluster(2) as c, Hook(c) as hook:
        n1, n2 = c.nodes
        n1.start_app()
        n2.stop()
        n1.cli("alert", "add", "hook", "--webhook", hook.url)
        hook.answer(503)
        assert n1.cli("group", "drill", "--scheduled", check=False).returncode == 1
        start_sender(n1)
        wait_for("the failure is shown", lambda: "503" in recipient(n1, "hook")["error"])
        hook.answer(200)
        wait_for("the alert arrives", lambda: hook.alerts("drill") and not recipient(n1, "hook")["pending"])
        assert len(hook.alerts("drill")) == 1


@pytest.mark.long
@pytest.mark.parametrize("release", ["0.2.0", "0.3.0", "0.4.0"])
def test_the_recipients_and_alerts_of_a_released_sender_are_continued(programs, tmp_path, release):
    """Alerts were introduced in 0.2.0."""
    package = find_package(release)
    if not package:
        pytest.skip("HOLDFAST_RELEASED has no such package")
    run("dpkg-deb", "-x", package, tmp_path)
    (tmp_path / "usr/bin/holdfast-alert").symlink_to(tmp_path / "usr/lib/holdfast/holdfast-alert")
    with Cluster(1) as c, Alertmanager(c, programs) as manager, Hook(c) as hook:
        (node,) = c.nodes
        add_groups(node, "stays", "ends")
        for arguments in (["manager", "--alertmanager", manager.url], ["hook", "--webhook", hook.url]):
            node.exec(tmp_path / "usr/bin/holdfast", "--socket", node.socket, "alert", "add", *arguments)
        released = start_sender(node, build=tmp_path / "usr")

        def fail_until_reported(group: str) -> bool:
            """A released sender reports only the changes after its first status."""
            node.cli("group", "online", group)
            node.cli("resource", "fail", group)
            if release != "0.2.0":
                return wait_for("the alert is delivered", lambda: hook.alerts(group) and f"group/{group}" in manager.active(), 5)
            return wait_for("the alert is stored", lambda: f"group/{group}/" in node.cli("db", "get", "alerts", "Told").stdout, 5)

        for group in ("stays", "ends"):
            wait_for("the released sender reports the failure", lambda: fail_until_reported(group))
        if release != "0.2.0":
            wait_for("the deliveries are stored", lambda: not recipient(node, "hook")["pending"])
        released.terminate()
        released.wait()
        assert manager.active() == ["group/ends", "group/stays"]
        node.cli("group", "online", "ends")
        start_sender(node)
        wait_for("the repaired group is resolved", lambda: manager.active() == ["group/stays"])
        node.cli("group", "online", "stays")
        wait_for("the other group is resolved", lambda: not manager.active() and hook.alerts("stays")[-1]["status"] == "resolved")
        assert [alert["status"] for alert in hook.alerts("stays")] == ["firing", "resolved"]
        name = "ops/night" if release == "0.2.0" else "night"  # Only 0.2.0 accepts a slash.
        node.exec(tmp_path / "usr/bin/holdfast", "--socket", node.socket, "alert", "add", name, "--program", "/bin/true")
        node.cli("alert", "test", name)
        node.cli("alert", "remove", name)


def problems_of(nodes: list[Node]) -> list[str]:
    """Returns KIND/OBJECT of each problem that the status of any of the nodes shows."""
    problems = set()
    for node in nodes:
        for warning in node.status()["warning_details"]:
            if warning["code"] == "node-down":
                problems.add(f"node/{warning['node']}")
            elif warning["code"] in ("group-failed", "group-offline", "resource-failed"):
                problems.add(f"group/{warning['group']}")
            elif warning["code"] not in PLANNED:
                problems.add("/".join(filter(None, ["warning", *(warning[field] for field in ("code", "node", "group", "resource"))])))
    # A node that is down is one problem, which includes its quarantine.
    return sorted(problems - {f"warning/node-quarantined/{problem[5:]}" for problem in problems if problem.startswith("node/")})


class RandomFaults:
    """Each step waits until the status shows its effect."""

    def __init__(self, cluster: Cluster, groups: list[str], seed: int):
        self.cluster, self.groups, self.random = cluster, groups, random.Random(seed)
        self.senders = {node: start_sender(node, *QUICK) for node in cluster.nodes}
        self.blocked: set[Node] = set()

    @property
    def up(self) -> list[Node]:
        return [node for node in self.cluster.nodes if node.process]

    def states(self) -> dict[str, str]:
        return {group["name"]: group["state_text"] for group in self.up[0].status()["groups"]}

    def settle(self) -> None:
        self.cluster.wait_members(self.up, 90)
        wait_for("the groups have settled", lambda: set(self.states().values()) <= {"Online", "Failed"}, 90, every=0.2)

    def toggle_group(self) -> None:
        group = self.random.choice(self.groups)
        failed = self.states()[group] == "Failed"
        self.up[0].cli(*(("group", "online") if failed else ("resource", "fail")), group)
        wait_for("the group changes", lambda: self.states()[group] == ("Online" if failed else "Failed"), every=0.2)

    def toggle_path(self) -> None:
        node = self.random.choice(self.up)
        self.blocked ^= {node}
        node.block_portal(SECOND_PORTAL) if node in self.blocked else node.unblock_portal()
        wait_for("the warning changes", lambda: ("quorum-paths-failed" in warning_codes(node)) == (node in self.blocked), 90, every=0.5)

    def toggle_node(self) -> None:
        down = [node for node in self.cluster.nodes if not node.process]
        self.power_on(down[0]) if down else self.power_off(self.random.choice(self.up))

    def power_off(self, node: Node) -> None:
        node.power_loss()
        self.senders[node].wait()
        self.settle()

    def power_on(self, node: Node) -> None:
        node.unblock_portal()
        self.blocked.discard(node)
        node.power_on()
        self.senders[node] = start_sender(node, *QUICK)
        self.settle()

    def restart_sender(self, how: str) -> None:
        node = self.cluster.node(self.up[0].json("quorum", "status")["owner_name"])
        if how == "process":
            self.senders[node].kill()
            self.senders[node].wait()
            self.senders[node] = start_sender(node, *QUICK)
            return
        if how == "reboot":
            self.senders[node].terminate()
            node.stop()
        self.power_off(node)
        self.power_on(node)


@pytest.mark.long
def test_200_random_failures_and_repairs(programs, record_property):
    with Cluster(3, second_portal=True) as c, Alertmanager(c, programs) as manager:
        n1, groups = c.nodes[0], [f"g{number}" for number in range(8)]
        add_groups(n1, *groups)
        n1.cli("alert", "add", "manager", "--alertmanager", manager.url)
        own = Program(n1)
        faults = RandomFaults(c, groups, int(os.environ.get("HOLDFAST_SEED", "1")))
        restarts = dict(zip(faults.random.sample(range(200), 24), ["manager", "process", "manager", "reboot", "manager", "power"] * 4))
        quiet_points = {*faults.random.sample(range(200), 40), 199}
        seen: set[str] = set()

        def differences() -> dict:
            problems = problems_of(faults.up)
            last = {problem: state for state, problem in own.messages()}
            firing = sorted(problem.removesuffix("/failed").removesuffix("/down").rpartition("/")[0] for problem in last if last[problem] == "firing")
            seen.update(problems)
            views = {"problems": problems, "Alertmanager": manager.active(), "program": firing}
            return {} if all(view == problems for view in views.values()) else views

        def agree() -> bool:
            if found := differences():
                raise ValueError(found)
            return not any(entry["pending"] or entry["error"] for entry in faults.up[0].json("alert", "list"))

        for step in range(200):
            if restarts.get(step) == "manager":
                manager.close()
            (action,) = faults.random.choices([faults.toggle_group, faults.toggle_node, faults.toggle_path], [16, 3, 1])
            print(step, action.__name__, restarts.get(step, ""), flush=True)
            action()
            if restarts.get(step) == "manager":
                manager.start()
            elif step in restarts:
                faults.restart_sender(restarts[step])
            if step in quiet_points:
                wait_for(f"the alerts equal the problems after step {step}", agree, 60, every=0.5)
        assert {problem.split("/")[0] for problem in seen} == {"node", "group", "warning"}
        started = {problem for state, problem in own.messages() if state == "firing"}
        assert {problem for state, problem in own.messages() if state == "resolved"} <= started
        record_property("alerts", f"{len(started)} for {len(seen)} different problems, equal at {len(quiet_points)} quiet points")
