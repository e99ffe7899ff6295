"""Unmodified agents of Debian's package resource-agents."""
import pathlib

import pytest
from hfcluster import Cluster, wait_for

pytestmark = pytest.mark.long
AGENTS = pathlib.Path("/usr/lib/ocf/resource.d/heartbeat")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    assert AGENTS.is_dir(), "Run: apt install resource-agents"
    root = tmp_path_factory.mktemp("ocf")
    (root / "resource.d").mkdir()
    (root / "lib").symlink_to("/usr/lib/ocf/lib")
    for provider in ("heartbeat", "vendor"):
        (root / "resource.d" / provider).symlink_to(AGENTS)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("OCF_ROOT", str(root))
        with Cluster(1) as cluster:
            yield cluster.nodes[0]


def create(node, name, agent, *properties, provider="heartbeat", check=True):
    node.cli("group", "create", name)
    return node.cli("resource", "create", name, "--group", name, "--type", "ocf-agent", f"Agent=ocf:{provider}:{agent}", *properties,
                    check=check)


def resource(node, name):
    return next(r for r in node.status()["resources"] if r["name"] == name)


def test_trace_ra_and_undeclared_parameters_reach_the_agent(node, tmp_path):
    create(node, "traced", "Dummy", f"Parameters=state={tmp_path}/state,trace_ra=1,trace_dir={tmp_path},vendor_flag=7")
    node.cli("group", "online", "traced")
    assert "OCF_RESKEY_vendor_flag=7" in next(tmp_path.glob("Dummy/traced.start.*")).read_text()
    assert "vendor_flag" in resource(node, "traced")["message"]
    node.cli("group", "offline", "traced")


def test_a_move_to_a_node_without_the_software_goes_back(tmp_path, monkeypatch):
    """The agents named, postfix and slapd answer "not installed" to every action, like this wrapper."""
    agent = tmp_path / "resource.d/vendor/strict"
    agent.parent.mkdir(parents=True)
    agent.write_text(f'#!/bin/sh\n[ "$OCF_RESKEY_CRM_meta_on_node" = n1 ] || [ $1 = meta-data ] || exit 5\nOCF_ROOT=/usr/lib/ocf exec {AGENTS}/Dummy $1\n')
    agent.chmod(0o755)
    monkeypatch.setenv("OCF_ROOT", str(tmp_path))
    with Cluster(2) as cluster:
        first = cluster.nodes[0]
        create(first, "app", "strict", f"Parameters=state={tmp_path}/state", provider="vendor")
        first.cli("group", "online", "app", "--node", "n1")
        for _ in range(2):
            moved = first.cli("group", "move", "app", "n2", "--yes", check=False)
            assert moved.returncode != 0 and "not installed" in moved.stderr
            wait_for("the service runs again", lambda: cluster.group_online("app", first) == "n1" and (tmp_path / "state").exists(), 30)


def test_check_level_runs_a_depth_that_the_agent_does_not_list(node, tmp_path):
    create(node, "deep", "Filesystem", f"Parameters=device=none,directory={tmp_path},fstype=tmpfs", "CheckLevel=20", "IsAlivePollInterval=500")
    node.cli("group", "online", "deep")
    files = pathlib.Path(f"/proc/{node.monitor_pids()[0]}/root{tmp_path}")
    try:
        wait_for("the agent has written its status file", lambda: list(files.glob(".Filesystem_status/*")), 30)
    finally:
        node.cli("group", "offline", "deep")


def test_a_check_level_that_the_agent_rejects_only_warns(node, tmp_path):
    create(node, "odd", "Filesystem", f"Parameters=device=none,directory={tmp_path},fstype=tmpfs", "CheckLevel=15", "IsAlivePollInterval=500")
    node.cli("group", "online", "odd")
    try:
        wait_for("the status warns", lambda: "unsupported monitor level 15" in str(node.status()["warnings"]), 30)
        assert resource(node, "odd")["restarts"] == 0
    finally:
        node.cli("group", "offline", "odd")


def test_slow_checks_are_tolerated_and_then_followed_by_a_whole_stop(node, tmp_path):
    """`anything` runs its hook at each check, and sends SIGKILL shortly before the timeout of its stop."""
    daemon, slow, saved = tmp_path / "daemon", tmp_path / "slow", tmp_path / "saved"
    daemon.write_text(f"#!/bin/sh\ntrap 'sleep 5; touch {saved}; rm {slow}; exit' TERM\nwhile :; do sleep 0.2; done\n")
    hook = tmp_path / "hook"
    hook.write_text(f"#!/bin/sh\n[ ! -e {slow} ] || {{ echo >>{slow}; sleep 100; }}\n")
    for script in (daemon, hook):
        script.chmod(0o755)
    create(node, "db", "anything", f"Parameters=binfile={daemon},pidfile={tmp_path}/pid,monitor_hook={hook}", "MonitorTimeout=3s",
           "StopTimeout=30s", "IsAlivePollInterval=500", "ToleratedCheckFailures=1")
    node.cli("group", "online", "db")
    slow.touch()
    wait_for("the stop has begun", lambda: resource(node, "db")["state_text"] == "OfflinePending", 30)
    assert node.log.read_text().count("Tolerating failed check") == 1
    wait_for("the daemon has saved its data", saved.exists, 30)
    wait_for("the restart", lambda: resource(node, "db")["state_text"] == "Online", 30)
    assert resource(node, "db")["restarts"] == 1
    node.cli("group", "offline", "db")


@pytest.mark.parametrize("agent", ["ethmonitor", "galera", "mariadb", "sg_persist", "storage-mon"])
def test_a_known_pacemaker_agent_is_refused(node, agent):
    refused = create(node, agent, agent, check=False)
    assert refused.returncode != 0 and "needs Pacemaker" in refused.stderr


def test_an_unknown_agent_that_calls_pacemaker_fails_with_that_reason(node):
    create(node, "link", "ethmonitor", "Parameters=interface=a,link_status_only=true", "RestartAction=DontRestart", provider="vendor")
    node.cli("group", "online", "link", check=False)
    reason = "may need Pacemaker" if pathlib.Path("/usr/sbin/attrd_updater").exists() else "needs Pacemaker"
    assert reason in resource(node, "link")["message"]
