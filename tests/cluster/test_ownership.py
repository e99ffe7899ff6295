"""Holdfast removes and hides nothing that it did not create: files, mounts and addresses."""
import pytest
from hfcluster import Cluster, run, wait_for


@pytest.fixture
def node():
    with Cluster(1, journals=True) as cluster:
        cluster.nodes[0].cli("group", "create", "g", "PersistentState=0")
        yield cluster.nodes[0]


@pytest.fixture
def mount_resource(node, tmp_path):
    devices = []

    def create(name, point, *properties):
        run("mkfs.ext4", "-q", str(tmp_path / name), "16M")
        devices.append(run("losetup", "--find", "--show", str(tmp_path / name)).stdout.strip())
        node.cli("resource", "create", name, "--group", "g", "--type", "filesystem", f"Device={devices[-1]}", f"MountPoint={point}",
                 "RestartAction=0", *properties)
        return devices[-1]
    yield create
    run("losetup", "--detach", *devices)


def message(node, resource):
    return node.json("resource", "show", resource)["message"]


def test_nested_mounts_start_outside_and_stop_inside(node, mount_resource):
    devices = {point: mount_resource(name, point) for name, point in (("a", "/srv/shop/db/log"), ("b", "/srv/shop//db/"), ("c", "/srv/shop"))}
    for _ in range(3):
        node.cli("group", "online", "g")
        assert all(node.sh(f"stat -c %d {point}") == node.sh(f"stat -c %r {device}") for point, device in devices.items())
        node.cli("group", "offline", "g")
    assert "RESOURCE_DIRTY" not in node.log.read_text()


def test_a_mount_hides_no_other_mount_and_notices_when_it_is_hidden(node, mount_resource):
    mount_resource("files", "/srv/shop", "IsAlivePollInterval=1000")
    node.sh("mkdir -p /srv/shop/db; mount -t tmpfs none /srv/shop/db")
    node.cli("group", "online", "g", check=False)
    assert "would hide the mount on /srv/shop/db" in message(node, "files")
    node.sh("umount /srv/shop/db")
    node.cli("resource", "online", "files")
    node.sh("mount -t tmpfs none /srv/shop")
    wait_for("the health check fails", lambda: "Another mount hides" in message(node, "files"))


def test_an_address_from_dhcp_stays(node):
    node.sh("ip address add 10.99.1.77/24 dev a valid_lft 600 preferred_lft 600")
    node.cli("resource", "create", "ip", "--group", "g", "--type", "ip-address", "Address=10.99.1.77", "ValidLifetime=3600", "RestartAction=0")
    node.cli("group", "online", "g", check=False)
    assert "outside Holdfast" in message(node, "ip")
    node.cli("group", "offline", "g")
    assert node.has_address("10.99.1.77")


def test_destroy_keeps_saved_copies_and_foreign_files(node):
    state = node.folder / "state"
    node.start_app()
    node.sh(f"touch /srv/file; cd {state}; mkdir -p saved-files/copy share; mount -t tmpfs none share; touch notes share/file saved-files/copy/file")
    node.cli("checkpoint", "add", "app", "/srv/file")
    node.stop()
    kept = node.json("--config", str(node.config), "--yes", "cluster", "destroy")["kept"]
    assert kept == [str(state / name) for name in ("notes", "saved-files", "share")]
    node.sh(f"cd {state}; cat notes share/file saved-files/copy/file")
