"""The Ansible role makes a cluster of bare machines, changes nothing the second time, and says beforehand what it would do."""
from __future__ import annotations

import json
import os
import re
import subprocess

import pytest
from hfcluster import ROOT, Cluster
from machines import Machines

pytestmark = pytest.mark.long
PLAYBOOK = [{"hosts": "all", "gather_facts": False, "roles": ["holdfast"]}]


class Ansible:
    def __init__(self, cluster: Cluster, machines: Machines) -> None:
        self.cluster, self.machines = cluster, machines
        self.variables = {"holdfast_first_node": "n1", "holdfast_cluster_name": "prod", "holdfast_quorum": cluster.target.url,
                          "holdfast_package": "", "ansible_python_interpreter": "/usr/bin/python3",
                          "ansible_ssh_executable": str(machines.bin / "ssh")}
        (cluster.folder / "site.yml").write_text(json.dumps(PLAYBOOK))

    def play(self, configuration: str = "", *options: str) -> tuple[dict[str, int], str]:
        """How many tasks have changed something on each host, and all that it says."""
        hosts = {n.name: {"holdfast_addresses": [f"a={n.address['a']}", f"b={n.address['b']}"]} for n in self.cluster.nodes}
        inventory = {"all": {"hosts": hosts, "vars": self.variables | {"holdfast_configuration": configuration}}}
        (self.cluster.folder / "hosts.json").write_text(json.dumps(inventory))
        settings = {"ANSIBLE_ROLES_PATH": str(ROOT / "packaging/ansible/roles"), "ANSIBLE_PIPELINING": "1",
                    "ANSIBLE_HOME": str(self.cluster.folder / "ansible"), "ANSIBLE_SSH_ARGS": "", "LC_ALL": "C.UTF-8"}
        done = subprocess.run(["ansible-playbook", "-i", "hosts.json", "site.yml", *options], cwd=self.cluster.folder, capture_output=True,
                              text=True, timeout=300, env=os.environ | settings, check=False)
        said = done.stdout + done.stderr
        assert done.returncode == 0, said
        return {host: int(changed) for host, changed in re.findall(r"^(\w+) +: ok=\d+ +changed=(\d+)", done.stdout, re.M)}, said


def test_bare_machines_become_a_cluster_that_is_configured():
    with Cluster(2, start=False) as c, Machines(c, own_files=True) as machines:
        n1, n2 = c.nodes
        ansible = Ansible(c, machines)
        would, said = ansible.play("", "--check")
        assert would == {"n1": 1, "n2": 1} and "n2 would join prod" in said
        assert not n1.config.exists() and not n2.config.exists()

        made, _ = ansible.play()
        assert made["n1"] == 1
        c.wait_members(c.nodes)
        again, _ = ansible.play()
        assert again == {"n1": 0, "n2": 0}

        wanted = n1.cli("cluster", "export").stdout + '\n[groups.web]\nPreferredOwners = ["n2"]\nDescription = "tr0ub4dor"\n'
        would, said = ansible.play(wanted, "--check")
        assert would["n1"] == 1 and "web" in said and "tr0ub4dor" not in said
        assert not n1.status()["groups"]
        ansible.play(wanted)
        assert [g["preferred_owners"] for g in n2.status()["groups"]] == [["n2"]]
        assert ansible.play(wanted)[0] == {"n1": 0, "n2": 0}
