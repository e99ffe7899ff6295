"""Write gates of a working cluster under load: what a regroup costs the writers, and that nothing is written without authority.

HOLDFAST_LAB_REPEAT=N repeats each of them, and adds those that take long.
"""

from __future__ import annotations

import os
import time

import pytest
from holdfast_lab.cluster import GateScribbler, LabCluster
from holdfast_lab.gate_log import GateLog

LAB = {"nodes": 2, "product": True}
TIMEOUT_MS = 4000
REPEAT = int(os.environ.get("HOLDFAST_LAB_REPEAT", "1").split(",")[0])


@pytest.fixture(scope="module")
def cluster(lab):
    return LabCluster.ready(lab, TIMEOUT_MS, module=True)


def _owner_and_other(cluster):
    owner = cluster.wait_owner(cluster.nodes[0])
    return owner, next(node for node in cluster.nodes if node is not owner)


def _regroups(node) -> list[float]:
    """How long the regroups since the last boot took, in milliseconds."""
    views = [line.rpartition("regroup took ")[2] for line in node.journal("-b -t holdfastd -o cat").splitlines() if "regroup took" in line]
    return [int(text.split()[0]) / 1000 for text in views]


# Or systemd starts it again at once, and gives up on a service that ends so often.
DIES = "systemctl kill -s KILL holdfastd; systemctl stop holdfastd; systemctl reset-failed holdfastd"


def test_writers_wait_for_a_regroup_and_go_on(cluster, figures):
    owner, other = _owner_and_other(cluster)
    log = GateLog(owner)
    joins, deaths = [], []
    with GateScribbler(cluster, owner) as scribbler:
        for _ in range(REPEAT):
            for step, held in ((DIES, deaths), ("systemctl start holdfastd", joins)):
                log.clear()
                before = len(_regroups(owner))
                other.check(step, timeout=90)
                cluster.wait("the regroup has ended", lambda: len(_regroups(owner)) > before, 60)  # noqa: B023
                cluster.wait("writes go on", lambda: log.holds() and log.holds()[-1].end, 30)
                assert not any(hold.closed for hold in log.holds())
                held.append((1000 * max(hold.seconds for hold in log.holds()), _regroups(owner)[before]))
            cluster.wait_all()
        tried, refused, why = scribbler.tried()
        slowest = max(ended - begun for begun, ended, _ in scribbler.writes())
    assert refused == 0, why
    for what, held in (("death", deaths), ("join", joins)):
        figures(f"{what} of another node: writes held {sorted(h for h, _ in held)[len(held) // 2]:.0f} ms in the median, "
                f"{max(h for h, _ in held):.0f} at most, {max(h - r for h, r in held):.0f} longer than the regroup; {len(held)} times")  # fmt: skip
    figures(f"{tried} writes, none refused, the slowest took {slowest * 1000:.0f} ms")


def _stopped(node) -> None:
    node.check("kill -STOP $(pidof holdfastd holdfast-monitor)")
    time.sleep(3 * TIMEOUT_MS / 1000)
    node.check("kill -CONT $(pidof holdfastd holdfast-monitor)")


def _killed(node) -> None:
    node.check("kill -KILL $(pidof holdfastd holdfast-monitor)")


def _hung(node) -> None:
    node.hang()
    time.sleep(3 * TIMEOUT_MS / 1000)
    node.unhang()


@pytest.mark.parametrize("end", [_stopped, _killed, _hung] if REPEAT > 1 else [_killed])
def test_nothing_is_written_without_authority(cluster, end, figures):
    late = []
    for _ in range(REPEAT):
        owner, _ = _owner_and_other(cluster)
        log = GateLog(owner)
        owner.check("systemctl reset-failed holdfastd")  # or systemd gives up on a service that ends so often
        with GateScribbler(cluster, owner) as scribbler:
            end(owner)
            cluster.wait("its gate has been shut", lambda: log.holds(), 60)  # noqa: B023
            cluster.wait_all()
            holds, writes = log.holds(), scribbler.writes()
        for hold in holds:
            # Begun while writes had to wait, and ended well before they were let go of again.
            wrong = [w for w in writes if hold.start < w[0] and w[1] < (hold.end or float("inf")) and w[2] == 0]
            assert not wrong, (hold, wrong)
            late += [w[1] - hold.start for w in writes if w[0] <= hold.start < w[1] and w[2] == 0 and w[1] < (hold.end or float("inf"))]
        cluster.wait_owner(cluster.nodes[0])
    figures(f"{end.__name__.strip('_')} under load, {REPEAT} times: no write was begun and done without authority; {len(late)} were under way"
            + (f", the last ended {max(late) * 1000:.0f} ms later" if late else ""))  # fmt: skip
    cluster.fsck()


STALL_S = 30


@pytest.mark.skipif(REPEAT == 1, reason="takes minutes: HOLDFAST_LAB_REPEAT=2")
def test_a_target_that_stalls_ends_nothing(cluster, figures):
    """A controller that fails over: nobody answers for half a minute, while the members hear each other."""
    owner, other = _owner_and_other(cluster)
    # Longer than the stall: the kernel's own patience with the session. The cluster's and the resource's are as installed.
    cluster.lab.each(lambda node: node.check("for s in /sys/class/iscsi_session/*/recovery_tmo; do echo 120 >$s; done"))
    gate = owner.check("dmsetup ls --target holdfast-gate")
    log = GateLog(owner)
    states = lambda: [line for line in owner.journal("-b -t holdfastd -o cat").splitlines() if line.startswith("RESOURCE_STATE")]  # noqa: E731
    before = states()
    with GateScribbler(cluster, owner) as scribbler:
        cluster.lab.storage.hang()
        time.sleep(STALL_S)
        cluster.lab.storage.unhang()
        last = scribbler.on_disk()
        cluster.wait("writes go on", lambda: scribbler.on_disk() > last, 90)
        _, refused, why = scribbler.tried()
    assert refused == 0, why
    assert not any(hold.closed for hold in log.holds())
    assert owner.check("dmsetup ls --target holdfast-gate") == gate
    assert states() == before, "a resource has failed"
    figures(f"the target stalled for {STALL_S} s: no write refused, the same gate, no resource has noticed")
    cluster.wait_all()
    cluster.fsck()
