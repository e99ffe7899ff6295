"""The faults and commands of the soak test.

Each function gets the SoakCluster, a node and a random generator. It returns after it has removed its fault, and may return a detail for the output.
"""
from first_cluster import UNIT
from soak_cluster import HEARTBEAT_TIMEOUT, PATHS
from soak_logic import Kind
from soak_watcher import postmaster

#: In host seconds.
BOOT_MAX = 900


def move(cluster, node, rng):
    cluster.holdfast(node, f"group move --no-hold db {cluster.names[cluster.other(node)]}")


def drain(cluster, node, rng):
    cluster.holdfast(node, f"node pause {cluster.names[node]} --drain --no-hold")
    cluster.holdfast(node, f"node resume {cluster.names[node]}")


def restart_group(cluster, node, rng):
    cluster.holdfast(node, "group restart db")


def restart_resource(cluster, node, rng):
    resource = rng.choice(("db-disk", "db-fs", "db-ip", "db-service"))
    cluster.holdfast(node, f"resource restart {resource}")
    return resource


def restart_holdfastd(cluster, node, rng):
    node.check("systemctl restart holdfastd", timeout=150)


def restart_witness(cluster, node, rng):
    node.check("systemctl restart holdfast-witness", timeout=60)


def stop_node(cluster, node, rng):
    cluster.holdfast(cluster.other(node), f"node stop --no-hold {cluster.names[node]}")
    node.wait("holdfastd has exited", "test $(systemctl show -P ActiveState holdfastd) = inactive", 60, 2)
    cluster.wait_commits()
    node.check("systemctl start holdfastd", timeout=120)


def move_quorum(cluster, node, rng):
    target = next(listed["name"] for listed in cluster.status(node)["nodes"] if not listed["quorum_owner"])
    cluster.holdfast(node, f"quorum move {target}")
    return f"to {target}"


def backup(cluster, node, rng):
    node.check("rm -f /root/soak.backup && holdfast backup create /root/soak.backup && holdfast backup inspect /root/soak.backup", timeout=120)


def group_maintenance(cluster, node, rng):
    cluster.holdfast(node, "cluster maintenance group:db")
    node.check(f"systemctl restart {UNIT}", timeout=120)
    cluster.wait_commits()
    cluster.holdfast(node, "cluster maintenance group:db --off")


def node_maintenance(cluster, node, rng):
    before = postmaster(node)
    cluster.holdfast(node, f"node maintenance {cluster.names[node]} --for 10m")
    restart_holdfastd(cluster, node, rng)
    cluster.until("the node has joined", lambda: cluster.member_status(node))
    cluster.holdfast(node, f"node maintenance {cluster.names[node]} --off")
    assert postmaster(node) == before


def kill_postgres(cluster, node, rng):
    before = postmaster(node)
    node.check(f"kill -KILL {before}")
    cluster.recover_from_crash(node, before)


def kill_monitor(cluster, node, rng):
    before = postmaster(node)
    node.check("pids=$(pidof holdfast-monitor) && { kill -KILL $pids || true; }")  # A helper can exit before its signal.
    cluster.recover_from_crash(node, before)


def kill_holdfastd(cluster, node, rng):
    node.check("systemctl kill --kill-who=main --signal=KILL holdfastd")


def outlast_timeout(cluster):
    """Keeps a fault until the heartbeats have timed out, and the service works in spite of the fault."""
    cluster.sleep(HEARTBEAT_TIMEOUT + 1)
    cluster.wait_commits()


def stop_machine(cluster, node, stop, resume):
    """The old PostgreSQL resumes with its machine. It is fenced, and must stop with the rest of its lease (concepts/fencing.md)."""
    with cluster.watcher.skipping(node):
        stop()
        outlast_timeout(cluster)
        resume()
        cluster.until("the resumed node stops PostgreSQL", lambda: not postmaster(node), HEARTBEAT_TIMEOUT + 2)


def pause(cluster, node, rng):
    stop_machine(cluster, node, node.pause, node.resume)
    cluster.until("the node has joined", lambda: cluster.member_status(cluster.other(node)))
    node.check(f"date -s @{cluster.clock(cluster.other(node))}")  # The guides require synchronized clocks, but the lab has no time server.


def hang(cluster, node, rng):
    stop_machine(cluster, node, node.hang, node.unhang)


def pull_cable(cluster, node, net):
    node.link_down(net)
    outlast_timeout(cluster)
    node.link_up(net)


def pull_front_cable(cluster, node, rng):
    pull_cable(cluster, node, "front")


def pull_back_cable(cluster, node, rng):
    pull_cable(cluster, node, "back")


def partition(cluster, node, rng):
    cluster.lab.partition([node], [cluster.other(node)])
    outlast_timeout(cluster)
    cluster.lab.heal()


def lose_path(cluster, node, rng):
    net = rng.choice(cluster.lab.storage.portal_nets)
    cluster.lab.block_pair(node, cluster.lab.storage, [net])
    cluster.until("multipath notices the lost path", lambda: cluster.working_paths(node) < PATHS)
    cluster.wait_commits()
    cluster.lab.heal()
    return net


def pause_array(cluster, node, rng):
    seconds = rng.randint(5, 12)
    cluster.lab.storage.freeze()
    cluster.sleep(seconds)
    cluster.lab.storage.thaw()
    return f"for {seconds} s"


def reboot(cluster, node, rng):
    with cluster.watcher.skipping(node):
        node.reboot(BOOT_MAX)


def panic(cluster, node, rng):
    before = node.wait_agent()
    with cluster.watcher.skipping(node):
        node.panic()
        node.wait_agent(BOOT_MAX, other_than=before)
    node.wait_ready()


def power_cut(cluster, node, rng):
    with cluster.watcher.skipping(node):
        node.power_cut()
        cluster.wait_commits()
        node.start()
        node.wait_agent(BOOT_MAX)
    node.wait_ready()


def power_failure(cluster, node, rng):
    lab = cluster.lab
    order = rng.sample(lab.machines, len(lab.machines))
    with cluster.watcher.skipping(*lab.nodes):
        lab.each(lambda machine: machine.power_cut(), lab.machines)
        for machine in order:
            if machine is not order[0]:
                cluster.sleep(rng.uniform(0, 10))
            machine.start()
            machine.wait_agent(BOOT_MAX)
            if machine is lab.storage:
                machine.start_target()
                cluster.shorten_pings()
    lab.each(lambda server: server.wait_ready())
    cluster.wait_commits()
    for server in lab.nodes:
        log_in_to_late_portal(cluster, server)
    return "boot order " + ", ".join(cluster.names.get(machine, "array") for machine in order)


def log_in_to_late_portal(cluster, node):
    """Holdfast repeats the logins only until each disk has one path."""
    storage = cluster.lab.storage
    cluster.until("the node has a path", lambda: cluster.working_paths(node))
    for portal in (f"{storage.ip(net)}:3260" for net in storage.portal_nets):
        if portal not in node.check("iscsiadm -m session"):
            cluster.repair(node, f"iscsiadm -m node -T {storage.iqn} -p {portal} --login", "guides/storage.md: a portal has returned late")


OWNER, ALL = ("owner",), ("all",)
#: Boots and timeouts cost minutes under emulation, so they have the lowest counts.
KINDS = (
    Kind(power_failure, 2, ALL),
    Kind(power_cut, 1, OWNER),
    Kind(panic, 1, OWNER),
    Kind(reboot, 1, OWNER),
    Kind(pause_array, 1, ALL),
    Kind(lose_path, 2),
    Kind(pull_front_cable, 2),
    Kind(pull_back_cable, 1, OWNER),
    Kind(partition, 3, ALL),
    Kind(pause, 2),
    Kind(hang, 2),
    Kind(kill_holdfastd, 5),
    Kind(kill_monitor, 5, OWNER),
    Kind(kill_postgres, 8, OWNER),
    Kind(move, 12, OWNER),
    Kind(drain, 7, OWNER),
    Kind(restart_group, 6, OWNER),
    Kind(restart_resource, 6, OWNER),
    Kind(restart_holdfastd, 6),
    Kind(restart_witness, 6),
    Kind(stop_node, 3),
    Kind(move_quorum, 5),
    Kind(backup, 5),
    Kind(group_maintenance, 4, OWNER),
    Kind(node_maintenance, 4, OWNER),
)
