"""A virtual IP finds its interface from each usual way of writing it."""
import json

import pytest
from hfcluster import Cluster

# As written, and as `ip address` shows it.
SPELLINGS = [
    (["Address=10.99.1.70/24"], "10.99.1.70/24"),
    (["Address=10.99.1.71/32"], "10.99.1.71/32"),
    (["Address=10.99.1.72/255.255.255.128"], "10.99.1.72/25"),
    (["Address=10.99.1.73", "SubnetMask=24"], "10.99.1.73/24"),
    (["Address=::ffff:10.99.1.74"], "10.99.1.74/24"),
    (["Address=[FD99:0:0::0075]/64"], "fd99::75/64"),
    (["Address=fd99::76/128"], "fd99::76/128"),
    (["Address=fe80::77%a"], "fe80::77/64"),
]


@pytest.fixture(scope="module")
def node():
    with Cluster(1) as cluster:
        cluster.nodes[0].sh("ip address add fd99::1/64 dev a nodad")
        yield cluster.nodes[0]


def test_each_spelling_comes_online(node):
    node.cli("group", "create", "g")
    for number, (properties, _) in enumerate(SPELLINGS):
        node.cli("resource", "create", f"ip{number}", "--group", "g", "--type", "ip-address", *properties)
    node.cli("group", "online", "g")
    shown = {address for _, address in SPELLINGS}
    assert shown <= set(node.sh("ip -o address show dev a").split())
    node.cli("group", "offline", "g")
    assert not shown & set(node.sh("ip -o address show").split())


def test_a_second_apply_changes_nothing(node, tmp_path):
    configuration = node.json("cluster", "export")
    configuration.setdefault("groups", {})["applied"] = {"PersistentState": False}
    configuration.setdefault("resources", {})["applied"] = {"Group": "applied", "Type": "ip-address", "Address": "10.99.1.80/25"}
    (tmp_path / "file").write_text(json.dumps(configuration))
    assert "PrefixLength=25" in node.cli("apply", str(tmp_path / "file"), "--yes").stdout
    assert "Address" not in node.cli("apply", str(tmp_path / "file"), "--yes").stdout
    assert node.json("cluster", "export")["resources"]["applied"]["Address"] == "10.99.1.80"
