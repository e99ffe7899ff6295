"""What Prometheus gets of a cluster, and whether its own tools take what is shipped for it."""
from __future__ import annotations

import json
import pathlib
import re
import shutil
import subprocess

import pytest
from alerting import on_switch
from hfcluster import BUILD, ROOT, Cluster, Node, run, wait_for
from scenario import make_group
from unpacked import Unpacked

SHIPPED = ROOT / "packaging/prometheus"
PORT = 7421


@pytest.fixture(scope="module")
def promtool(tmp_path_factory) -> str:
    return Unpacked(tmp_path_factory.mktemp("prometheus"), "prometheus").program("promtool")


def scrape(node: Node) -> str:
    return node.exec("python3", "-c", f"import urllib.request as u; print(u.urlopen('http://127.0.0.1:{PORT}/metrics').read().decode(), end='')").stdout


def value(text: str, line: str) -> float | None:
    found = re.search(rf"^{re.escape(line)} (\S+)$", text, re.M)
    return float(found[1]) if found else None


def test_a_failover_as_prometheus_sees_it(promtool):
    with Cluster(3) as c:
        n1, n2, n3 = c.nodes
        make_group(c, "web", 77)
        n1.cli("group", "move", "web", "n3")
        exporter = subprocess.Popen([*n2.inside, str(BUILD / "bin/holdfast-metrics"), "--socket", str(n2.socket), "--listen", f"127.0.0.1:{PORT}"])
        try:
            wait_for("it answers", lambda: value(scrape(n2), "holdfast_up") == 1, 10)
            n3.power_loss()
            owner = wait_for("another node takes it", lambda: (now := c.group_online("web", n2)) != "n3" and now, 15)
            lost = 'holdfast_failover_duration_seconds_count{cause="node"}'
            wait_for("the failover is counted", lambda: value(scrape(n2), lost) == 1, 10)
            text = scrape(n2)
            assert value(text, f'holdfast_group_node{{group="web",node="{owner}"}}') == 1
            assert value(text, 'holdfast_node_state{node="n3",state="Down"}') == 1
            assert value(text, 'holdfast_group_state{group="web",state="Online"}') == 1
            assert 0 < value(text, 'holdfast_failover_duration_seconds_sum{cause="node"}') < 30
            packed = n2.exec("sh", "-c", f"curl -sf -H 'Accept-Encoding: gzip' http://127.0.0.1:{PORT}/metrics | gunzip").stdout
            assert value(packed, lost) == 1
            refused = n2.exec("curl", "-sf", "-H", "Accept-Encoding: gzip;q=0, identity", f"http://127.0.0.1:{PORT}/metrics").stdout
            assert value(refused, lost) == 1
            judged = run(promtool, "check", "metrics", input=text, check=False)
            assert judged.returncode == 0, judged.stderr
            n2.stop()
            wait_for("it says that nobody answers", lambda: value(scrape(n2), "holdfast_up") == 0, 10)
        finally:
            exporter.terminate()
            assert exporter.wait(10) == 0


def test_lost_heartbeats_and_round_trips():
    with Cluster(3) as c:
        n1, n2, _ = c.nodes

        def lost(peer: str) -> float:
            text = scrape(n1)
            return value(text, f'holdfast_heartbeats_expected_total{{node="{peer}"}}') - value(text, f'holdfast_heartbeats_received_total{{node="{peer}"}}')

        exporter = subprocess.Popen([*n1.inside, str(BUILD / "bin/holdfast-metrics"), "--socket", str(n1.socket)])
        try:
            assert 0 < wait_for("a ping is answered", lambda: value(scrape(n1), 'holdfast_node_round_trip_seconds{node="n2"}'), 20) < 1
            before = lost("n2"), lost("n3")
            n1.block(n2, nets=("b",))
            wait_for("what one network loses is counted", lambda: lost("n2") > before[0] + 20, 20)
            assert lost("n3") <= before[1] + 1, "only one may be under way"
        finally:
            exporter.terminate()
            exporter.wait(10)


def test_rules_and_dashboard_are_what_prometheus_understands(promtool, tmp_path: pathlib.Path):
    run(promtool, "test", "rules", SHIPPED / "holdfast.rules.test.yml", SHIPPED / "holdfast.backup-rule.test.yml")
    panels = json.loads((SHIPPED / "holdfast-dashboard.json").read_text())["panels"]
    expressions = [target["expr"].replace("$job", "prod") for panel in panels for target in panel["targets"]]
    rules = {"groups": [{"name": "panels", "rules": [{"record": f"panel:{i}", "expr": e} for i, e in enumerate(expressions)]}]}
    (tmp_path / "panels.yml").write_text(json.dumps(rules))
    run(promtool, "check", "rules", str(tmp_path / "panels.yml"))
    # Each name that is asked for is one that the exporter has.
    known = set(re.findall(r'"(holdfast_\w+)"', (ROOT / "daemon/frontends/metrics/families.cc").read_text()))
    asked = set(re.findall(r"holdfast_\w+", " ".join(expressions) + (SHIPPED / "holdfast.rules.yml").read_text()))
    assert {re.sub(r"_(count|sum|bucket)$", "", name) for name in asked} <= known


IDLE_CLIENTS = f"""
import socket, urllib.request
idle = [socket.create_connection(("127.0.0.1", {PORT})) for _ in range(100)]
for connection in idle[::2]:
    connection.send(b"GET /metr")
print(urllib.request.urlopen("http://127.0.0.1:{PORT}/metrics", timeout=10).read().decode())
"""


def test_idle_connections_do_not_block_a_scrape():
    with Cluster(1) as c:
        (node,) = c.nodes
        subprocess.Popen([*node.inside, BUILD / "bin/holdfast-metrics", "--socket", node.socket])
        wait_for("the exporter answers", lambda: scrape(node))
        assert value(node.exec("python3", "-c", IDLE_CLIENTS).stdout, "holdfast_up") == 1


def test_the_textfile_needs_the_group_of_the_manual():
    with Cluster(1) as c:
        (node,) = c.nodes
        c.folder.chmod(0o755)
        directory, group = c.folder / "textfiles", 61185
        directory.mkdir(0o755)
        exporter = [shutil.copy(BUILD / "bin/holdfast-metrics", c.folder), "--socket", node.socket, "--file", directory / "holdfast.prom"]
        dynamic_user = ["setpriv", "--reuid=61184", "--regid=61184"]
        refused = node.exec(*dynamic_user, "--clear-groups", *exporter, check=False)
        assert refused.returncode == 1 and "Permission denied" in refused.stderr
        shutil.chown(directory, group=group)
        directory.chmod(0o775)
        subprocess.Popen([*node.inside, *dynamic_user, f"--groups={group}", *exporter], umask=0o077)
        wait_for("the file is written", lambda: value((directory / "holdfast.prom").read_text(), "holdfast_up") == 1)
        assert (directory / "holdfast.prom").stat().st_mode & 0o004


@pytest.mark.long
def test_prometheus_notices_that_all_nodes_are_down(promtool):
    with Cluster(2) as c:
        for node in c.nodes:
            subprocess.Popen([*node.inside, BUILD / "bin/holdfast-metrics", "--socket", node.socket, "--listen", f"0.0.0.0:{PORT}"])
        job = {"job_name": "prod", "static_configs": [{"targets": [f"{node.address['a']}:{PORT}" for node in c.nodes]}]}
        (c.folder / "prometheus.yml").write_text(json.dumps({"global": {"scrape_interval": "2s", "evaluation_interval": "2s"},
                                                             "rule_files": [str(SHIPPED / "holdfast.rules.yml")], "scrape_configs": [job]}))

        def query(expression: str) -> list:
            answer = run("ip", "netns", "exec", c.switch, promtool, "query", "instant", "-o", "json", "http://127.0.0.1:9090", expression)
            return json.loads(answer.stdout)

        with on_switch(c, pathlib.Path(promtool).with_name("prometheus"), f"--config.file={c.folder}/prometheus.yml",
                       f"--storage.tsdb.path={c.folder}/data", "--web.listen-address=127.0.0.1:9090", "--log.level=warn"):
            wait_for("both nodes are scraped", lambda: len(query("holdfast_member == 1")) == 2, 60, every=1)
            assert not query('ALERTS{alertname="HoldfastClusterDown"}')
            for node in c.nodes:
                node.power_loss()
            wait_for("the rule fires", lambda: query('ALERTS{alertname="HoldfastClusterDown", alertstate="firing"}'), 120, every=2)
