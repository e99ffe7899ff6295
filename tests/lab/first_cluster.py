"""The two servers of the first-cluster guide, with PostgreSQL in the group db."""
from holdfast_lab import config
from manual import PINGS, Reader
from setup_result import SERVERS, check_cluster, prepare_servers

MACHINES = {**SERVERS, "nodes": 2, "luns": (64, 512)}
GUIDE = "first-cluster.md"
SECTIONS = ("Create the cluster", "Protect the database")
ADDRESS = "10.77.1.80"
UNIT = f"postgresql@{config.POSTGRESQL}-main"


def follow_first_cluster(lab, has_packages=True):
    """Leaves the group online on n1, and returns the reader."""
    if has_packages:
        prepare_servers(lab, lab.nodes)
    reader = Reader(lab, has_packages)
    reader.follow("postgresql.md", "Prepare the nodes")
    for section in (SECTIONS[0], PINGS, SECTIONS[1]):
        reader.follow(GUIDE, section)
    check_cluster(lab, ["n1", "n2"])
    return reader


def admit_client(lab, owner):
    """Prepares the database for postgres_client.py, which has no password. All settings then survive a power cut."""
    for node in lab.nodes:
        node.check(f"sed -i '1i host all postgres 10.77.1.0/24 trust' /etc/postgresql/{config.POSTGRESQL}/main/pg_hba.conf")
    owner.check(f"systemctl reload {UNIT} && su - postgres -c \"psql -c 'CREATE TABLE records (number bigint PRIMARY KEY, data text)'\"", timeout=120)
    lab.each(lambda node: node.check("sync -f /", timeout=120))
