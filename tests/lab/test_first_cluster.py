"""Follows the first-cluster guide, and then cuts the power while a client writes through the virtual IP."""
import re

from first_cluster import GUIDE, MACHINES, SECTIONS, follow_first_cluster
from holdfast_lab import config
from manual import QUESTION, steps
from setup_result import check_cluster

LAB = MACHINES
PSQL = f"PGPASSWORD=secret PGCONNECT_TIMEOUT=10 timeout 60 /usr/lib/postgresql/{config.POSTGRESQL}/bin/psql -h 10.77.1.80 -U app -Atc"
WRITER = f'n=0; while sleep 1; do n=$((n + 1)); {PSQL} "INSERT INTO rows VALUES ($n)" && echo $n >>/root/committed; done'


def test_the_guide_has_at_most_five_commands_and_no_whole_wwn():
    found = [step for section in SECTIONS for step in steps(GUIDE, section)]
    assert 0 < len(found) <= 5
    for prompt, command, output in found:
        assert prompt == "n1"
        assert not re.search("[0-9a-f]{16}|[;&|]", " ".join([command, *filter(QUESTION.search, output)]))


def wait_for_commits(client):
    before = int(client.check("wc -l </root/committed"))
    client.wait("five more rows are committed", f"test $(wc -l </root/committed) -ge {before + 5}", 600, 3)


def test_a_client_writes_across_a_power_cut(lab):
    n1, n2 = lab.nodes
    reader = follow_first_cluster(lab)

    n2.check(f"{PSQL} 'CREATE TABLE rows (number int)' && touch /root/committed", timeout=120)
    n2.put("/root/writer", WRITER)
    n2.check("systemd-run --unit writer sh /root/writer", timeout=120)
    wait_for_commits(n2)
    n1.check("mountpoint /srv/db")
    n1.power_cut()
    wait_for_commits(n2)
    committed = n2.check("systemctl stop writer && cat /root/committed", timeout=120).split()
    assert set(committed) <= set(n2.check(f"{PSQL} 'SELECT number FROM rows'", timeout=120).split())
    reader.step(n2, "holdfast status", ["... db is not protected...", "WARNING for db: Node 'n1' is down..."])

    reader.step(n1, "holdfast node list", ["n1 ... Up ..."])  # Boots the node.
    check_cluster(lab, ["n1", "n2"])
    n1.wait("the database is protected again", "holdfast status | grep 'db is protected.$'", 120, 5)

    n1.check("holdfast --yes --wait 600 group prepare db --undo", timeout=600)
    assert n1.check("cd /; runuser -u postgres -- psql -Atc 'SHOW data_directory'", timeout=120).startswith("/var/lib/postgresql/")
