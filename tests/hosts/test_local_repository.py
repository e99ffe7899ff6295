"""The local repository updates a service as Debian does, here without a cluster."""
import pytest
from host_image import SERVICE_PACKAGES
from hosts import Site
from services import MariaDB, Nginx, PostgreSQL
from support import wait_for
from updates import PHASES, UNATTENDED_UPGRADE, UNRELATED, UPGRADE, Updates

pytestmark = pytest.mark.long


@pytest.mark.parametrize("kind", [PostgreSQL, MariaDB, Nginx])
def test_updates_can_be_repeated_held_and_failed(kind):
    with Site(nodes=1, cluster=False) as site:
        (node,), service, updates = site.nodes, kind(site), Updates(site)
        package = SERVICE_PACKAGES[service.kind][0]
        service.install()
        assert updates.running(node, service) == {0}

        def await_update(number):
            wait_for(f"only update {number} runs", lambda: updates.running(node, service) == {number}, every=0.3)

        updates.publish(service)
        node.sh(UNATTENDED_UPGRADE)
        await_update(1)

        updates.publish(service, unrelated=True)
        gates = [*((package, phase) for phase in PHASES), (UNRELATED, "configure")]
        for gate in gates:
            updates.hold(node, *gate)
        apt = node.start(UPGRADE)
        for gate in gates:
            wait_for(f"dpkg reaches {gate}", lambda: updates.is_held(node, *gate), 120, 0.3)
            if gate == gates[0]:
                assert 2 not in updates.running(node, service)
            if gate == gates[-1]:
                await_update(2)
            updates.release(node, *gate)
        output = apt.communicate()[0]
        assert apt.returncode == 0, output

        updates.publish(service)
        for phase in PHASES:
            updates.fail(node, package, phase)
            done = node.run(f"{UPGRADE} --fix-broken")
            assert done.returncode != 0 and f"Cannot {phase} {package}" in done.stdout + done.stderr
            updates.release(node, package, phase)
        node.sh(UPGRADE)
        await_update(3)


def test_a_version_check_is_not_a_running_service():
    with Site(nodes=1, cluster=False) as site:
        (node,), service, updates = site.nodes, PostgreSQL(site), Updates(site)
        service.install()
        node.sh(f"systemctl stop {service.unit}")
        # The program waits for room in the pipe.
        node.sh(f"systemd-run sh -c '(head -c 65536 /dev/zero; exec {service.program} --version) | sleep 300'")
        wait_for("the check runs", lambda: node.run("pgrep -x postgres").returncode == 0)
        assert not updates.running(node, service)
