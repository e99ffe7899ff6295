"""A target delays a LUN reset, and pings during writes. tests/lab/test_cut_writes.py covers the real cause, a half-sent write."""
import pathlib
import subprocess
import sys

from hfcluster import Cluster, wait_for

PROXY_PORT = 3261
EXPLANATION = "has not finished the LUN reset"


def test_a_disk_explains_its_wait_and_keeps_its_session():
    with Cluster(1) as c:
        node = c.nodes[0]
        argv = ["ip", "netns", "exec", c.switch, sys.executable, str(pathlib.Path(__file__).with_name("reset_proxy.py")),
                c.target.address, str(PROXY_PORT), str(c.target.port)]
        with subprocess.Popen(argv, stdout=subprocess.PIPE, text=True) as proxy:
            try:
                assert proxy.stdout.readline() == "listening\n"
                device = c.target.add_lun(2, 16).replace(f":{c.target.port}/", f":{PROXY_PORT}/")
                node.cli("group", "create", "db")
                node.cli("group", "offline", "db")
                node.cli("resource", "create", "disk", "--group", "db", "--type", "physical-disk", f"Device={device}")
                node.cli("--wait", "0", "group", "online", "db", check=False)
                wait_for("the status explains the wait", lambda: EXPLANATION in node.status()["resources"][0]["message"], 60)
                assert node.status()["resources"][0]["state_text"] == "OnlinePending"
                assert EXPLANATION in " ".join(node.cli("why", "group", "db").stdout.split())
                assert EXPLANATION in node.log.read_text()
                wait_for("the disk is online", lambda: c.group_online("db", node), 90)
                assert EXPLANATION not in node.status()["resources"][0]["message"]
            finally:
                proxy.kill()
            assert proxy.stdout.read().split() == ["reset", "forwarded"]
