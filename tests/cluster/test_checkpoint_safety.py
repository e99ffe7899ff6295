"""Checkpointed files survive full disks and a full quorum LUN, and unsaved changes are visible."""
import pytest
from hfcluster import BUILD, Cluster, wait_for


@pytest.fixture
def pair():
    with Cluster(2, journals=True) as cluster:
        cluster.nodes[0].start_app("RestartThreshold=1")
        cluster.nodes[0].cli("group", "move", "app", "n1")
        cluster.nodes[0].sh("mkdir /srv/shop; seq 20000 >/srv/shop/orders")
        yield cluster


def admin(node, *words, **options):
    return node.cli("--config", str(node.config), *words, **options)


def test_add_reports_the_capture_of_the_owner(pair):
    n1, n2 = pair.nodes
    n1.sh("ln -s shop /srv/link")
    n2.sh("mkdir /srv/standby; echo mine >/srv/standby/file")
    refused = n2.cli("checkpoint", "add", "app", "/srv/link", check=False)
    assert refused.returncode == 1 and "symbolic link" in refused.stderr
    printed = n2.cli("checkpoint", "add", "app", "/srv/shop", "/srv/standby", "/srv/later/file").stdout
    assert "Captured /srv/shop on n1: 1 file, 108894 bytes" in printed and "/srv/standby does not exist on n1" in printed
    assert "/srv/link" not in n1.json("checkpoint", "list")[0]["paths"]
    n1.sh("mkdir /srv/later; touch /srv/later/file")
    wait_for("the new file is captured", lambda: "/srv/later/file" in n1.cli("checkpoint", "show", "app").stdout, 15)
    n1.cli("group", "move", "app", "n2")
    assert n2.sh("cat /srv/standby/file") == "mine"
    n1.cli("group", "offline", "app")
    assert "offline" in n1.cli("checkpoint", "add", "app", "/srv/more").stdout


def test_a_full_disk_fails_the_start_and_the_group_returns(pair):
    n1, n2 = pair.nodes
    n1.cli("checkpoint", "add", "app", "/srv/shop")
    n2.sh("mount -o remount,size=64k /srv")
    assert n1.cli("group", "move", "app", "n2", check=False).returncode != 0
    wait_for("the group is back", lambda: pair.group_online("app", n1) == "n1")
    n1.sh("seq 20000 | cmp - /srv/shop/orders")
    assert "No space left on device" in n2.log.read_text() and n2.sh("find /srv -type f") == ""


def test_unsaved_changes_are_reported_kept_and_copied(pair, tmp_path):
    n1, n2 = pair.nodes
    n1.cli("checkpoint", "add", "app", "/srv/shop")
    n1.sh("head -c 17M /dev/urandom >/srv/big; mv /srv/big /srv/shop; echo last >/srv/shop/orders; touch /srv/shop/x.before-restore")
    wait_for("the warning", lambda: "have unsaved changes" in n2.cli("cluster", "status", check=False).stdout)
    for words in ("group", "drill"), ("whatif", "--move", "app=n2"):
        assert "have unsaved changes" in admin(n2, *words, check=False).stdout
    n2.exec("timeout", "2", str(BUILD / "bin/holdfast-metrics"), "--socket", str(n2.socket), "--file", str(tmp_path / "metrics"), check=False)
    assert 'holdfast_group_unsaved_files{group="app"} 1' in (tmp_path / "metrics").read_text()
    n1.cli("resource", "offline", "app")
    n1.cli("resource", "online", "app")
    assert n1.sh("cat /srv/shop/orders") == "last"

    n1.cli("group", "move", "app", "n2")
    n2.sh("echo newer >/srv/shop/orders")
    n1.cli("group", "move", "app", "n1")
    assert n1.sh("cat /srv/shop/orders") == "newer" and not n1.json("resource", "show", "app")["unsaved_files"]
    (copy,) = n1.json("--config", str(n1.config), "checkpoint", "copies")
    assert n1.sh(f"cat {copy['directory']}/srv/shop/orders") == "last"
    checked = admin(n2, "cluster", "check", check=False).stdout
    assert copy["name"] in checked and "/srv/shop/x.before-restore" in checked
    assert admin(n1, "--yes", "checkpoint", "copies", "--remove", "..", check=False).returncode == 1
    admin(n1, "--yes", "checkpoint", "copies", "--remove", copy["name"])
    assert n1.sh(f"ls -A {n1.folder}/state/saved-files") == ""
