"""Planned moves: between nodes that come and go, as in a rolling restart, there is nothing to wait for, since the owner lives and
hands the group over. Where it is cut off meanwhile, there is."""
from __future__ import annotations

import os
import time

import pytest
from conftest import REPEAT
from hfcluster import NETS, Cluster, Prober, boot_now, wait_for
from scenario import PORT, make_group, online_on

# Says ten times a second where it runs, and goes on for 20 s after it was asked to stop.
SLOW = """
import os, signal, sys, time
until = []
signal.signal(signal.SIGTERM, lambda *_: until or until.append(time.clock_gettime(time.CLOCK_BOOTTIME) + 20))
where = os.stat("/proc/self/ns/net").st_ino
with open(sys.argv[1], "a") as out:
    while not until or time.clock_gettime(time.CLOCK_BOOTTIME) < until[0]:
        print(where, time.clock_gettime(time.CLOCK_BOOTTIME), file=out, flush=True)
        time.sleep(0.1)
"""


def test_a_node_that_has_just_come_back_takes_a_group_at_once():
    """Each node in turn leaves, comes back and gets the group. A long timeout shows whoever waits for it."""
    took = []
    with Cluster(3) as c:
        first = c.nodes[0]
        first.cli("cluster", "set", "HeartbeatTimeoutMs=5000")
        address = make_group(c, "web", 100)
        online_on(c, "web", first)
        probe = Prober(c, address, PORT, every=0.002)
        time.sleep(4)  # by now no dead node's kernel can have the address
        for turn in range(1, 2 if REPEAT == 1 else 51):
            node = c.nodes[turn % 3]
            asked = c.nodes[(turn + 1) % 3]
            node.stop()
            node.start()
            c.wait_members(c.nodes, 60)
            wait_for("it answers", lambda: probe.first_answer_after(boot_now() - 0.1), 30)
            since = boot_now()
            asked.cli("group", "move", "web", node.name)
            done = boot_now()
            wait_for("it answers there", lambda: probe.first_answer_after(done), 30)  # noqa: B023
            took.append(round(probe.longest_outage(since) * 1000))
        probe.stop()
    print("outages in ms:", sorted(took))
    assert max(took) < 1000, "whoever waits for a lease waits for 5 s"


def test_an_address_that_is_handed_over_waits_for_no_other_machine():
    """Nobody keeps the clients waiting to ask who else has it; who does is named all the same."""
    with Cluster(3) as c:
        first = c.nodes[0]
        address = make_group(c, "web", 100)
        owner = online_on(c, "web", first)
        second, other = (n for n in c.nodes if n.name != owner)
        other.exec("ip", "address", "add", f"{address}/32", "dev", "a")
        time.sleep(4)  # by now no dead node's kernel can have it
        first.cli("group", "move", "web", second.name)
        assert online_on(c, "web", first) == second.name
        assert second.has_address(address)
        wait_for("the other machine is named", lambda: f"{address} is also claimed by" in second.log.read_text(), 10)


@pytest.mark.parametrize("nets", [NETS, NETS[:2]], ids=["from everything", "from its peers"])
def test_a_program_that_is_slow_to_stop_runs_on_one_node_only(nets):
    """Its node is cut off while the group is on its way to another one."""
    with Cluster(3) as c:
        first, target, _ = c.nodes
        trace, program = c.folder / "trace", c.folder / "program.py"
        program.write_text(SLOW)
        names = {os.stat(f"/run/netns/{n.ns}").st_ino: n.name for n in c.nodes}

        def seen() -> dict[str, list[float]]:
            out: dict[str, list[float]] = {}
            for line in trace.read_text().splitlines():
                where, when = line.split()
                out.setdefault(names[int(where)], []).append(float(when))
            return out

        first.cli("group", "create", "app", "PreferredOwners=n1,n2")
        first.cli("resource", "create", "app", "--group", "app", "--type", "generic-program",
                  f"CommandLine=/usr/bin/python3 {program} {trace}")
        first.cli("group", "online", "app")
        assert online_on(c, "app", first) == first.name
        first.cli("--wait", "0", "group", "move", "app", target.name)
        wait_for("it is being stopped", lambda: c.group_online("app", target) is None, 10)
        for net in nets:
            first.port(net, False)
        wait_for("it runs elsewhere", lambda: set(seen()) - {first.name}, 60)
        wait_for("the program has exited on the isolated node", lambda: not first.runs(program), 30)
        runs = seen()
        assert runs[first.name][-1] <= min(runs[n][0] for n in runs if n != first.name), "it ran on two nodes at once"


def test_a_node_that_was_replaced_takes_over():
    """A new machine with the name of one that was evicted has the places which that one had."""
    with Cluster(3) as c:
        n1, n2, n3 = c.nodes
        n1.cli("group", "create", "app", "PreferredOwners=n1,n2")
        n1.cli("resource", "create", "app", "--group", "app", "--type", "generic-program", "CommandLine=/bin/sleep 1000000",
               "PossibleOwners=n1,n2")
        n1.cli("group", "online", "app")
        assert online_on(c, "app", n1) == n1.name
        n2.stop()
        c.wait_members([n1, n3])
        n1.cli("node", "evict", "n2", "--yes")
        n2.exec("sh", "-c", f"rm -rf {n2.folder}/etc {n2.folder}/state {n2.folder}/run")
        c.join(n2)
        c.wait_members(c.nodes, 60)
        n1.power_loss()
        wait_for("n2 has it", lambda: c.group_online("app", n3) == n2.name, 20)
