"""The package scripts and the Ansible role read distributions.txt alike, and its Debian column names real packages."""
import json
import os
import pathlib
import subprocess

import pytest

PACKAGING = pathlib.Path(__file__).resolve().parents[2] / "packaging"
SYSTEMS = [
    ("ID=debian", "apt", "nfs-kernel-server", "linux-headers-amd64"),
    ("ID=ubuntu\nID_LIKE=debian", "apt", "nfs-kernel-server", "linux-headers-generic"),
    ('ID="rocky"\nID_LIKE="rhel centos fedora"', "dnf", "nfs-utils", "kernel-devel"),
    ('ID="sles"\nID_LIKE="suse"', "zypper", "nfs-kernel-server", "kernel-default-devel"),
    ("ID=arch", "auto", "nfs-utils", "kernel-headers"),
]


def run_on(os_release: str, folder: pathlib.Path, *command) -> str:
    """Runs a command that sees another /etc/os-release."""
    (folder / "os-release").write_text(os_release + "\n")
    done = subprocess.run(["unshare", "--mount", "sh", "-ec", 'mount --bind os-release /etc/os-release; exec "$@"', "sh", *command], cwd=folder,
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False,
                          env=os.environ | {"ANSIBLE_ROLES_PATH": str(PACKAGING / "ansible/roles"), "ANSIBLE_HOME": str(folder), "LC_ALL": "C.UTF-8"})
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.parametrize("os_release, manager, nfs, headers", SYSTEMS)
def test_the_package_scripts_select_the_column(tmp_path, os_release, manager, nfs, headers):
    (tmp_path / "hook").write_text((PACKAGING / "package-hook.in").read_text().replace("@CMAKE_INSTALL_FULL_DATADIR@/holdfast", str(PACKAGING)))
    values = [run_on(os_release, tmp_path, "sh", "hook", "value", key).strip() for key in ("manager", "nfs-server", "nvme-cli")]
    assert values == [manager, nfs, "nvme-cli"]


@pytest.mark.parametrize("os_release, manager, nfs, headers", SYSTEMS)
def test_the_role_selects_the_column(tmp_path, os_release, manager, nfs, headers):
    tasks = [{"import_role": {"name": "holdfast", "tasks_from": "distribution"}},
             {"copy": {"content": "{{ holdfast_distribution | to_json }}", "dest": str(tmp_path / "values.json")}}]
    (tmp_path / "site.yml").write_text(json.dumps([{"hosts": "localhost", "connection": "local", "gather_facts": False, "tasks": tasks}]))
    run_on(os_release, tmp_path, "ansible-playbook", "site.yml")
    values = json.loads((tmp_path / "values.json").read_text())
    assert [values[key] for key in ("manager", "nfs-server", "kernel-headers", "nvme-cli")] == [manager, nfs, headers, "nvme-cli"]


def test_the_role_would_install_the_needs(tmp_path):
    """This machine has these packages, so APT changes nothing."""
    play = {"hosts": "localhost", "connection": "local", "gather_facts": False,
            "vars": {"holdfast_needs": ["sfdisk", "e2fsprogs"], "holdfast_package": "dpkg", "ansible_python_interpreter": "/usr/bin/python3"},
            "tasks": [{"import_role": {"name": "holdfast", "tasks_from": "package"}}]}
    (tmp_path / "site.yml").write_text(json.dumps([play]))
    assert "ok=5    changed=0" in run_on(pathlib.Path("/etc/os-release").read_text(), tmp_path, "ansible-playbook", "--check", "site.yml")


def test_debian_has_the_packages_of_its_column():
    rows = [[cell.strip() for cell in line.split("|")] for line in (PACKAGING / "distributions.txt").read_text().split("\n# Packages")[1].splitlines()
            if "|" in line and "{kernel}" not in line]
    wanted = {name for row in rows for name in (row[1] or row[0]).replace("{arch}", "amd64").split()}
    shown = subprocess.run(["apt-cache", "show", *wanted], capture_output=True, text=True, check=True).stdout
    assert {line.split()[1] for line in shown.splitlines() if line.startswith("Package: ")} == wanted
