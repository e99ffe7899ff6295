"""Certificates that live for a minute: nodes renew them, and nobody notices. HOLDFAST_REPEAT=90: for an hour."""
from __future__ import annotations

import pathlib
import subprocess
import time

import pytest
from conftest import REPEAT
from hfcluster import Node, Writer, run, wait_for

pytestmark = pytest.mark.long


def certificate(node: Node) -> str:
    return run("openssl", "x509", "-in", str(node.folder / "etc/tls/node.pem"), "-noout", "-serial", "-enddate").stdout


def kept(node: Node) -> pathlib.Path:
    return node.folder / "etc/tls/authority.key"


def test_certificates_renew_themselves(three):
    first, second, third = three.nodes
    first.start_app()
    wait_for("the program runs", lambda: three.group_online("app", first))
    before = first.status()
    lives = {n["name"]: n["incarnation"] for n in before["nodes"]}
    dials = {n.name: n.status()["counters"]["dial"] for n in three.nodes if n is not third}
    seen = {n.name: [certificate(n)] for n in three.nodes}

    first.cli("cluster", "set", "CertificateLife=1m")
    client = subprocess.Popen([*second.inside, str(second.build / "bin/holdfast"), "--config", str(second.config), "--node", "n3", "events", "-f"],
                              stdout=subprocess.DEVNULL)
    with Writer(second, pause=0.5) as writer:
        def renewed() -> bool:
            for node in three.nodes:
                now = certificate(node)
                if now != seen[node.name][-1]:
                    seen[node.name].append(now)
            return all(len(all_of_it) >= 2 + REPEAT for all_of_it in seen.values())

        wait_for("every node has had its certificates", renewed, 100 + 50 * REPEAT, every=5)
        time.sleep(1)
    after = first.status()
    print(f"renewals: {[len(all_of_it) - 1 for all_of_it in seen.values()]}; {len(writer.took)} changes, the slowest in {max(writer.took):.2f} s")
    assert client.poll() is None, "the session of a client ended"
    client.terminate()
    client.wait()
    assert after["epoch"] == before["epoch"], "somebody was removed"
    assert {n["name"]: n["incarnation"] for n in after["nodes"]} == lives
    assert {n.name: n.status()["counters"]["dial"] for n in three.nodes if n is not third} == dials, "a session ended"
    assert not [w for w in after["warnings"] if "certificate" in w]
    assert max(writer.took) < 2, "a change had to wait"

    # The next life begins with what the last one wrote.
    second.stop()
    second.start()
    three.wait_members(three.nodes, 40)

    # The key is on two nodes, and either lets a machine join.
    having = wait_for("a second node has the authority's key",
                      lambda: (names := first.json("cluster", "authority")["nodes"]) and len(names) == 2 and names, 90)
    assert having == ["n1", "n2"]
    assert kept(second).read_bytes().startswith(b"HFSEALED") and not kept(third).exists()
    first.kill_all()
    three.wait_members([second, third], 30)
    fourth = Node(three, 4)
    three.nodes.append(fourth)
    three.join(fourth, through=second)
    three.wait_members([second, third, fourth], 40)
    was = certificate(third)
    wait_for("the second node signs", lambda: certificate(third) != was, 70, every=1)
    second.cli("node", "evict", "n1", "--yes", "--force")
    wait_for("a third node gets a copy", kept(third).exists, 90, every=1)


def test_a_lost_authority_is_replaced_while_all_goes_on(three):
    first, second, third = three.nodes
    first.start_app()
    old = (first.folder / "etc/tls/authority.pem").read_text()
    wait_for("a second node has the key", kept(second).exists, 90, every=1)
    for node in three.nodes:
        kept(node).unlink(missing_ok=True)
    replace = ("--config", str(third.config), "cluster", "authority", "--replace", "--yes")

    second.stop()
    three.wait_members([first, third])
    refused = third.cli(*replace, check=False)
    assert refused.returncode == 1 and "'n2' is down" in refused.stderr
    second.start()
    epoch = three.wait_members(three.nodes)["epoch"]

    with Writer(first) as writer:
        third.cli(*replace)
    assert first.status()["epoch"] == epoch and max(writer.took) < 2
    new = (third.folder / "etc/tls/authority.pem").read_text()
    assert new != old and new.count("BEGIN CERTIFICATE") == 1
    for node in three.nodes:
        tls = node.folder / "etc/tls"
        assert (tls / "authority.pem").read_text() == new
        run("openssl", "verify", "-CAfile", str(tls / "authority.pem"), str(tls / "node.pem"))
    wait_for("two nodes have the new key", lambda: first.json("cluster", "authority")["nodes"] == ["n1", "n3"], 90, every=1)

    # Once more, and a node dies in the middle of it: the others wait, and it comes back whatever it knew.
    third.cli("--wait", "0", *replace)
    second.kill_all()
    wait_for("the others believe both", lambda: first.cli("cluster", "authority").stdout.count("the old CA and the new CA") >= 2)
    second.start()
    wait_for("it is replaced", lambda: not first.json("cluster", "authority")["replacing"], 90, every=1)
    first.stop()
    first.start()
    three.nodes.append(Node(three, 4))
    three.join(three.nodes[-1], through=third)
    three.wait_members(three.nodes, 40)
    assert not [w for w in first.status()["warnings"] if "authority" in w or "new CA" in w]
