"""PostgreSQL, set up by the guides, keeps every acknowledged commit through random faults and commands. README.md lists the variables."""
import os
import random
import time

import pytest
from first_cluster import MACHINES, admit_client, follow_first_cluster
from holdfast_lab.cluster import Client
from soak_cluster import SoakCluster
from soak_logic import Result, outages, plan, summary
from soak_steps import KINDS

SEED = int(os.environ.get("HOLDFAST_SOAK_SEED", "1"))
STEPS = int(os.environ.get("HOLDFAST_SOAK_STEPS", "16"))
FIRST_STEP = int(os.environ.get("HOLDFAST_SOAK_FROM", "1"))
KEPT_LAB = os.environ.get("HOLDFAST_SOAK_LAB")
LAB = {**MACHINES, "name": KEPT_LAB, "keep": bool(KEPT_LAB)}
#: In guest seconds.
CLIENT_TIMES = {"interval": 0.1, "retry-pause": 0.2, "connect-timeout": 0.3, "io-timeout": 3}


def remove_faults(lab):
    lab.heal()
    lab.storage.thaw()
    for node in lab.nodes:
        node.unhang()
        node.resume()
        for net in node.nics:
            node.link_up(net)


@pytest.fixture
def cluster(lab, tmp_path, figures):
    made = SoakCluster(lab, tmp_path / "acknowledged", figures)
    marker = lab.state_dir / "soak-is-set-up"
    if marker.exists():
        remove_faults(lab)
        made.shorten_pings()
        return made
    follow_first_cluster(lab)
    # Only the load of the setup needs the longer timeouts, which would prolong every failover.
    made.holdfast(lab.nodes[0], f"cluster set HeartbeatTimeoutMs={made.timeout_ms} UpdateTimeoutMs=15000")
    admit_client(lab, lab.nodes[0])
    marker.touch()
    return made


def run_steps(cluster, steps, first_row):
    """Yields the result of each step that has passed."""
    owner = cluster.wait_protected()
    counted = len(cluster.acknowledged())
    for step in steps:
        node = cluster.other(owner) if step.role == "standby" else owner
        target = "all" if step.role == "all" else f"{cluster.names[node]} ({step.role})"
        title = f"{step.number:3} {step.action.__name__:<17} {target:<12}"
        started = time.monotonic()
        clocks = {each: cluster.clock(each) for each in cluster.nodes}
        try:
            detail = step.action(cluster, node, random.Random(step.seed))
            cluster.wait_commits()  # This costs the guests less than a poll of the status.
            owner = cluster.wait_protected()
            cluster.wait_commits()
            cluster.check_single_owner(owner)
            times = cluster.acknowledged()
            rows = int(cluster.sql(owner, f"SELECT count(*) FROM records WHERE number < {first_row + len(times)}"))
            assert rows == first_row + len(times) - 1, "acknowledged commits are lost"
        except BaseException:
            cluster.say(f"{title} FAILED")
            raise
        found = outages(times[counted - 1:], cluster.divisor)
        counted = len(times)
        cluster.say(f"{title} outage {max(found, default=0):5.1f} s, then on {cluster.names[owner]}, "
                    f"{time.monotonic() - started:3.0f} s on the host  {detail or ''}".rstrip())
        yield Result(title, found, cluster.events_since(clocks) if found else [])


def test_random_faults_and_commands(cluster, figures):
    figures(f"lab {cluster.lab.name}, seed {SEED}, steps {FIRST_STEP} to {STEPS}; a guest second takes {cluster.divisor} s")
    results = []
    with cluster.watcher:
        first_row = int(cluster.sql(cluster.wait_protected(), "SELECT coalesce(max(number), 0) + 1 FROM records"))
        options = [f"--first={first_row}", *(f"--{name}={seconds * cluster.divisor}" for name, seconds in CLIENT_TIMES.items())]
        with Client(cluster, cluster.log, figures, "the whole run, in host time", "postgres_client.py", 5432, options):
            try:
                for result in run_steps(cluster, plan(KINDS, SEED, STEPS)[FIRST_STEP - 1:], first_row):
                    results.append(result)
            finally:
                for line in summary(results):
                    figures(line)
                figures(f"repairs that the manual demanded: {cluster.repairs}")
