"""Runs the commands of docs/guides/from-keepalived.md on two nodes with an outside witness."""
import re
import shlex
import subprocess
import sys
import textwrap

import pytest
from hfcluster import ROOT, wait_for
from scenario import holders
from witnesses import WitnessCluster, set_witnesses

ADDRESS = "10.99.1.83"


@pytest.fixture
def cluster():
    with WitnessCluster(2, outside=1) as made:
        set_witnesses(made.nodes[0], "node:n1", "node:n2", made.outside[0].device)
        yield made


@pytest.fixture
def systemctl(cluster, tmp_path):
    """The namespaces have no systemd, so Python's web server takes the place of nginx."""
    servers = {}

    def control(node, *words):
        if words == ("start", "nginx"):
            servers[node] = subprocess.Popen([*node.inside, sys.executable, "-m", "http.server", "80"], cwd=tmp_path, stderr=subprocess.DEVNULL)
            wait_for("the web server answers", lambda: node.exec("curl", "-f", "http://127.0.0.1/", check=False).returncode == 0, 30)
        elif words == ("stop", "nginx"):
            servers[node].kill()
            servers.pop(node).wait()
        else:
            assert words == ("disable", "--now", "keepalived")

    yield control
    for node in list(servers):
        control(node, "stop", "nginx")


def test_the_address_follows_the_health_check(cluster, systemctl):
    page = (ROOT / "docs/guides/from-keepalived.md").read_text().replace("192.0.2.83", ADDRESS)
    for node in cluster.nodes:
        systemctl(node, "start", "nginx")
    seen = []
    for host, command, output in re.findall(r"```console\n *(\w+)# (.*?)\n(.*?) *```", page, re.DOTALL):
        program, *words = shlex.split(command)
        expected = ".*".join(map(re.escape, textwrap.dedent(output).strip().split("...")))
        for node in cluster.nodes if host == "both" else [cluster.node(host)]:
            if program == "systemctl":
                systemctl(node, *words)
                continue
            if words[0] == "why":
                wait_for("the address moves", lambda: cluster.group_online("vip", node) == "n2", 60)
            printed = node.cli(*words).stdout
            assert re.match(expected, printed, re.DOTALL), printed
            if words[0] == "why" or words[1] == "online":
                seen.append(holders(cluster, ADDRESS))
    assert seen == [["n1"], ["n2"]]
    n1 = cluster.nodes[0]
    wait_for("the group is protected again", lambda: "vip is protected" in n1.cli("status").stdout, 60, 0.5)
    assert holders(cluster, ADDRESS) == ["n2"]
    n1.exec("curl", "-f", f"http://{ADDRESS}/")
