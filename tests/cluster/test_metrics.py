"""What Prometheus gets of a cluster, and whether its own tools take what is shipped for it."""
from __future__ import annotations

import json
import pathlib
import re
import subprocess

import pytest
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
    run(promtool, "test", "rules", str(SHIPPED / "holdfast.rules.test.yml"))
    panels = json.loads((SHIPPED / "holdfast-dashboard.json").read_text())["panels"]
    expressions = [target["expr"].replace("$job", "prod") for panel in panels for target in panel["targets"]]
    rules = {"groups": [{"name": "panels", "rules": [{"record": f"panel:{i}", "expr": e} for i, e in enumerate(expressions)]}]}
    (tmp_path / "panels.yml").write_text(json.dumps(rules))
    run(promtool, "check", "rules", str(tmp_path / "panels.yml"))
    # Each name that is asked for is one that the exporter has.
    known = set(re.findall(r'"(holdfast_\w+)"', (ROOT / "daemon/frontends/metrics/families.cc").read_text()))
    asked = set(re.findall(r"holdfast_\w+", " ".join(expressions) + (SHIPPED / "holdfast.rules.yml").read_text()))
    assert {re.sub(r"_(count|sum|bucket)$", "", name) for name in asked} <= known
