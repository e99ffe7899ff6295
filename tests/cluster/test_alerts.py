"""Who is told of a failover: once, with everything, also when the node that would have told is the one that died."""
from __future__ import annotations

import json
import pathlib
import re
import subprocess

from hfcluster import BUILD, PATIENCE, Cluster, Node, boot_now, wait_for
from scenario import make_group

AGENT = """#!/bin/sh
echo "$HOLDFAST_ALERT_ID $HOLDFAST_ALERT_SUBJECT" >>{heard}
"""
# Answers each request, and keeps what was posted.
SERVER = """
import http.server, sys
class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        with open(sys.argv[1], "ab") as file:
            file.write(self.rfile.read(int(self.headers["Content-Length"])) + b"\\n")
        self.send_response(200)
        self.end_headers()
    def log_message(self, *_): pass
http.server.HTTPServer(("10.99.1.254", 8099), Hook).serve_forever()
"""


def start(node: Node) -> subprocess.Popen:
    return subprocess.Popen([*node.inside, str(BUILD / "bin/holdfast-alert"), "--socket", str(node.socket)], start_new_session=True)


def lines(path: pathlib.Path) -> list[str]:
    return path.read_text().splitlines() if path.exists() else []


def test_one_message_for_a_failover_also_from_the_node_that_died():
    with Cluster(3) as c:
        n1, n2, n3 = c.nodes
        heard, posted = c.folder / "heard", c.folder / "posted"
        agent = c.folder / "agent"
        agent.write_text(AGENT.format(heard=heard))
        agent.chmod(0o755)
        server = subprocess.Popen(["ip", "netns", "exec", c.switch, "python3", "-c", SERVER, str(posted)])
        tellers = [start(n) for n in c.nodes]
        try:
            for last, name in enumerate(["web", *(f"db{number}" for number in range(19))], 77):
                make_group(c, name, last)
                n1.cli("group", "move", name, "n1", check=False, hold=False)
            n1.cli("alert", "add", "own", "--program", str(agent))
            n1.exec(str(BUILD / "bin/holdfast"), "--socket", str(n1.socket), "alert", "add", "chat", "--slack", "-",
                    input="http://10.99.1.254:8099/secret\n")
            assert "secret" not in n1.cli("alert", "list").stdout
            wait_for("a test arrives", lambda: n1.cli("alert", "test", "chat", check=False).returncode == 0 and lines(posted), 10)
            posted.unlink()
            assert n1.json("quorum", "status")["owner_name"] == "n1", "who would tell is who dies"
            n1.power_loss()
            wait_for("somebody is told", lambda: lines(heard) and lines(posted), 30)
            said = lines(heard)
            late = boot_now() - max(float(when) for n in (n2, n3) for when in re.findall(r"(?m)^([\d.]+) <\d> RESOURCE_STATE \S+: Online", n.log.read_text()))
            print(f"told {late:.1f} s after the last group was online")
            assert late < 5 * PATIENCE
            assert len(said) == 1 and "node n1 of test is down; its 20 groups run elsewhere after" in said[0], said
            text = json.loads(lines(posted)[0])["text"]
            assert len(lines(posted)) == 1 and "web runs on" in text and "holdfast postmortem" in text
            assert n3.cli("alert", "remove", "own").returncode == 0
        finally:
            server.terminate()
            server.wait()
            for teller in tellers:
                if teller.poll() is None:
                    teller.terminate()
                    assert teller.wait(10) == 0


def test_a_crash_of_the_whole_cluster_is_reported_but_a_shutdown_is_not():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        heard, agent = c.folder / "heard", c.folder / "agent"
        agent.write_text(AGENT.format(heard=heard))
        agent.chmod(0o755)
        n1.cli("alert", "add", "own", "--program", str(agent))
        n1.cli("cluster", "shutdown", "--yes")
        for node in c.nodes:
            node.process.wait(60)
            node.process = None
        for node in c.nodes:
            node.start()
        c.wait_members(c.nodes, 60)
        assert not any("restarted" in node.cli("events").stdout for node in c.nodes)
        for node in c.nodes:
            node.power_loss()
        for node in c.nodes:
            node.power_on()
        c.wait_members(c.nodes, 60)
        senders = [start(node) for node in c.nodes]
        try:
            wait_for("the alert", lambda: lines(heard), 30)
        finally:
            for sender in senders:
                sender.terminate()
                assert sender.wait(10) == 0
        assert len(lines(heard)) == 1 and "the whole cluster was down" in lines(heard)[0]
