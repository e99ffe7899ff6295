"""Clusters in which the service `web` has one fault. Each function breaks a cluster, and returns the state of `web` and words of the cause.

    with broken("network") as (cluster, state, cause): ...   # ask cluster.nodes[0], which runs the service
"""
import contextlib

from hfcluster import wait_for
from scenario import make_group
from witnesses import WitnessCluster, set_witnesses


def network(c):
    c.nodes[1].port("b", False)
    return "protected", "network b is down"


def standby(c):
    c.nodes[1].power_loss()
    return "not-protected", "'n2' is down"


def paused(c):
    c.nodes[0].cli("node", "pause", "n2")
    return "not-protected", "'n2' is paused"


def disk(c):
    """The standby lacks the path to the second portal."""
    c.nodes[1].block_portal("10.99.2.254")
    url = c.target.add_lun(2, 16).replace("10.99.3.254", "10.99.2.254")
    c.nodes[0].cli("resource", "create", "web-disk", "--group", "web", "--type", "physical-disk", f"Device={url}")
    return "not-protected", "'n2' cannot run 'web'"


def array(c):
    c.nodes[0].cli("cluster", "set", "QuorumStallMaxMs=60000")
    c.target.freeze()
    return "not-protected", "quorum lun does not answer"


def witness(c):
    set_witnesses(c.nodes[0], "node:n1", "node:n2", c.target.url)
    c.nodes[1].witness.kill()
    return "not-protected", "witness node:n2 does not answer"


def watchdog(c):
    second = c.nodes[1]
    second.stop()
    second.config.write_text(second.config.read_text().replace('device = ""', f'device = "{c.folder}/absent"'))
    second.start()
    return "protected", "'n2' has no watchdog"


def agent(c):
    c.nodes[0].cli("resource", "create", "web-agent", "--group", "web", "--type", "ocf-agent", "Agent=ocf:heartbeat:NoSuchAgent")
    return "not-protected", "nosuchagent"


def program(c):
    c.nodes[0].cli("group", "set", "web", "FailoverThreshold=0")
    c.nodes[0].cli("resource", "set", "web-srv", "CommandLine=/usr/bin/no-such-program", "RestartThreshold=0")
    c.nodes[0].cli("resource", "restart", "web-srv", check=False)
    return "down", "no-such-program"


def alert(c):
    c.nodes[0].cli("alert", "add", "ops", "--program", "/bin/false")
    c.nodes[0].cli("alert", "test", "ops", check=False)
    return "protected", "'ops' did not get the last test"


def move(c):
    """The program exits on the standby, which no readiness check can see."""
    script = c.folder / "only-on-n1"
    script.write_text(f"#!/bin/sh\nip address | grep -q {c.nodes[0].address['a']}/ && exec sleep 100000\n")
    script.chmod(0o755)
    c.nodes[0].cli("resource", "set", "web-srv", f"CommandLine={script}", "RestartThreshold=0")
    c.nodes[0].cli("group", "move", "web", "n2", check=False, hold=False)
    return "not-protected", "'n2' has failed to run 'web'"


FAULTS = {fault.__name__: fault for fault in (network, standby, paused, disk, array, witness, watchdog, agent, program, alert, move)}


def state_of(node, name="web"):
    return next((service["state"] for service in node.status()["health"]["services"] if service["name"] == name), None)


@contextlib.contextmanager
def broken(fault):
    """The words of the cause are in lower case. The status may need a minute to show them."""
    with WitnessCluster(2, quorum="lun", second_portal=fault == "disk") as cluster:
        cluster.folder.chmod(0o755)
        first = cluster.nodes[0]
        make_group(cluster, "web", 100)
        if cluster.owner_of("web", first) != "n1":
            first.cli("group", "move", "web", "n1")
        wait_for("the service is protected", lambda: state_of(first) == "protected", 30)
        yield cluster, *FAULTS[fault](cluster)
