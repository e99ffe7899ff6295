"""The Debian package on machines that never saw a build."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

import pytest
from holdfast_lab import config, kernel_module

LAB = {"nodes": 1}
DOCS = config.REPOSITORY / "docs"
README = (config.REPOSITORY / "README.md").read_text()

#: Run in the guest: libraries that the installed programs load, but whose packages `Depends` does not pull in.
CLOSURE = r"""
import pathlib, re, subprocess
def out(*argv): return subprocess.run(argv, capture_output=True, text=True).stdout
depends, provides = {}, {}
for line in out("dpkg-query", "-W", "-f", "${Package}|${Pre-Depends},${Depends}|${Provides}|${Essential}\n").splitlines():
    # Alternatives contain bars themselves.
    name, rest = line.split("|", 1)
    wanted, given, essential = rest.rsplit("|", 2)
    depends[name] = [word.split()[0].split(":")[0] for word in re.split(r"[,|]", wanted) if word.strip()]
    for word in given.split(","):
        if word.strip(): provides.setdefault(word.split()[0], []).append(name)
    if essential == "yes": depends.setdefault("", []).append(name)
seen, todo = set(), ["holdfast", *depends.get("", [])]
while todo:
    name = todo.pop()
    for real in [name, *provides.get(name, [])]:
        if real in depends and real not in seen:
            seen.add(real)
            todo += depends[real]
owners = {path.removeprefix("/usr"): files.stem.split(":")[0] for files in pathlib.Path("/var/lib/dpkg/info").glob("*.list")
          for path in files.read_text().splitlines() if ".so" in path}
missing = set()
for path in out("dpkg", "-L", "holdfast").split():
    if not re.search(r"/s?bin/|\.so$|holdfast-monitor$", path): continue
    for line in out("ldd", path).splitlines():
        if "not found" in line: missing.add(path + ": " + line.strip())
        found = re.search(r"=> (/\S+)", line)
        if not found: continue
        owner = owners.get(found[1].removeprefix("/usr"), "no package")
        if owner not in seen: missing.add(path + " needs " + found[1] + " of " + owner)
print("\n".join(sorted(missing)))
"""


@pytest.fixture(scope="module")
def installed(lab, deb):
    """Every node with the package, installed as README says; without a network apt can use only what is there already."""
    command = re.search(r"^apt install (\S+)", README, re.MULTILINE)
    assert command and command[1] == f"./{deb.name}", f"README installs {command and command[1]}, the package is {deb.name}"

    def install(node) -> None:
        assert node.run("command -v holdfast holdfastd").rc != 0, "the guest has the product already"
        node.put(f"/root/{deb.name}", deb)
        node.check(f"cd /root && DEBIAN_FRONTEND=noninteractive apt-get install -y {command[1]} && sync", timeout=240)

    lab.each(install)
    return lab.nodes


def test_files_are_where_they_belong(deb):
    listed = subprocess.run(["dpkg-deb", "-c", str(deb)], check=True, capture_output=True, text=True).stdout
    files = {line.split(maxsplit=5)[5].removeprefix(".") for line in listed.splitlines() if line.startswith("-")}
    for wanted in ("/usr/bin/holdfast", "/usr/sbin/holdfastd", "/usr/libexec/holdfast/holdfast-monitor", "/usr/include/holdfast/resource.h",
                   "/lib/systemd/system/holdfastd.service", "/usr/libexec/holdfast/holdfast-dbus", "/lib/systemd/system/holdfast-dbus.service",
                   "/usr/share/dbus-1/system.d/org.holdfast.Cluster1.conf", "/usr/share/polkit-1/actions/org.holdfast.cluster.policy",
                   "/usr/share/dbus-1/system-services/org.holdfast.Cluster1.service",
                   "/usr/share/man/man8/holdfast.8.gz", "/usr/share/doc/holdfast/holdfast.toml.sample",
                   *(f"/usr/share/doc/holdfast/{page.relative_to(DOCS)}" for page in DOCS.rglob("*.md")),
                   *(f"/usr/lib/holdfast/resources/{t}.so" for t in ("filesystem", "generic-program", "ip-address", "physical-disk"))):
        assert wanted in files, (wanted, sorted(files))
    # A second copy of a plug-in or of the monitor would be the one that is not upgraded, or not found.
    names = [Path(f).name for f in files if f.endswith(".so") or "/holdfast-monitor" in f]
    assert len(names) == len(set(names)), sorted(files)
    assert not [f for f in files if f.startswith(("/usr/local", "/usr/lib/holdfast/holdfast-", "/opt"))], sorted(files)


def test_the_installed_manual_has_no_broken_links(deb, tmp_path):
    subprocess.run(["dpkg-deb", "-x", str(deb), str(tmp_path)], check=True)
    subprocess.run([config.REPOSITORY / "tests/tidy/links.py", tmp_path / "usr/share/doc/holdfast"], check=True)
    assert "guides/upgrade.md" in (tmp_path / "usr/share/doc/holdfast/runbooks/upgrade.md").read_text()


def test_plug_in_header_compiles(deb, tmp_path):
    subprocess.run(["dpkg-deb", "-x", str(deb), str(tmp_path)], check=True)
    source = tmp_path / "plug-in.c"
    source.write_text("#include <holdfast/resource.h>\n")
    subprocess.run(["gcc", "-std=c11", "-Wall", "-Wextra", "-Werror", "-fsyntax-only",
                    "-I", str(tmp_path / "usr/include"), str(source)], check=True)  # fmt: skip


def test_dkms_builds_and_signs_the_module(deb, tmp_path):
    subprocess.run(["dpkg-deb", "-x", str(deb), str(tmp_path)], check=True)
    version = kernel_module.newest(kernel_module.NEWER_KERNEL)
    # The key that dkms makes for this machine is not one to keep. The kernel's tool for signing is installed beside the headers
    # that dkms is for; here neither is installed.
    headers = kernel_module.headers(version)
    (sign_file,) = headers.parents[2].glob("usr/lib/linux-kbuild-*/scripts/sign-file")
    done = subprocess.run(["unshare", "--mount", "sh", "-ec", """
      mount -t tmpfs none /var/lib/dkms; mkdir /var/lib/dkms/tree
      mount -t tmpfs none /etc/dkms/framework.conf.d; echo "sign_file=$4" > /etc/dkms/framework.conf.d/test.conf
      dkms build holdfast/0.5.0 -k $1 --kernelsourcedir $2 --sourcetree $3/usr/src --dkmstree /var/lib/dkms/tree
      modinfo -F signer $(find /var/lib/dkms/tree -name 'holdfast.ko*')""", "sh", version, str(headers), str(tmp_path), str(sign_file)],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True)  # fmt: skip
    assert done.returncode == 0 and "DKMS" in done.stdout.splitlines()[-1], done


def test_installs_on_a_bare_machine(installed):
    node = installed[0]
    assert "cluster" in node.check("holdfast --help") and "holdfast 0.5.0" in node.check("dpkg-query -W -f '${Package} ${Version}' holdfast")
    assert node.check("holdfast version").strip()
    assert node.check("getent group holdfast-admin")
    verified = node.run("systemd-analyze verify --man=no holdfastd.service", timeout=60)
    assert verified.rc == 0 and "holdfastd" not in verified.out + verified.err, verified
    # Nothing starts before there is a cluster.
    assert node.run("systemctl is-active holdfastd").out.strip() == "inactive"
    node.put("/root/closure.py", CLOSURE)
    assert node.check("/usr/bin/python3 /root/closure.py", timeout=120).strip() == ""


def wait_status(node, what: str, condition: str, timeout: float = 90.0) -> None:
    node.wait(what, f"holdfast cluster status --json | /usr/bin/python3 -c 'import json,sys; s = json.load(sys.stdin); sys.exit(not ({condition}))'",
              timeout)


def test_one_machine_with_a_file_for_the_quorum(installed):
    """README: "Try it on one machine"."""
    node = installed[0]
    install, create, *use, destroy = README.split("## Try it on one machine", 1)[1].split("```")[1].strip().splitlines()
    assert install.startswith("apt install") and destroy == "holdfast cluster destroy --yes"
    node.check(create, timeout=120)
    assert node.check("systemctl is-active holdfastd").strip() == "active" and node.check("systemctl is-enabled holdfastd").strip() == "enabled"
    wait_status(node, "it is a member", 's["phase"] == "member"')
    said = [node.check(line, timeout=90) for line in use]
    assert "Online" in said[-1], said
    sleeper = node.check("pgrep -xf '/bin/sleep 100000'").split()
    assert len(sleeper) == 1
    node.check("mkdir -p /var/backups && mount -t tmpfs -o size=1g none /var/backups")  # the root of a guest is too small
    node.check("systemctl is-active holdfast-backup.timer && systemctl start holdfast-backup && holdfast backup inspect /var/backups/holdfast/*",
               timeout=120)
    # What was configured is there after a restart, and brought online again.
    node.check("systemctl restart holdfastd", timeout=120)
    wait_status(node, "the group is online again", 's["groups"][0]["state_text"] == "Online"')
    assert node.check("pgrep -xf '/bin/sleep 100000'").split() != sleeper
    # An upgrade leaves the running service alone.
    before = node.check("systemctl show -P MainPID holdfastd")
    node.check("dpkg -i /root/holdfast_*.deb", timeout=120)
    assert node.check("systemctl show -P MainPID holdfastd") == before
    # In maintenance the new one takes over what runs.
    sleeper = node.check("pgrep -xf '/bin/sleep 100000'")
    node.check("holdfast node maintenance me --for 1h --yes && systemctl restart holdfastd", timeout=120)
    wait_status(node, "it is a member again", 's["phase"] == "member"')
    assert node.check("systemctl show -P MainPID holdfastd") != before and node.check("pgrep -xf '/bin/sleep 100000'") == sleeper
    node.check("systemctl enable --now holdfast-metrics", timeout=60)
    # Removal stops it and what it ran; a cluster's configuration is not the package's to delete.
    node.check("DEBIAN_FRONTEND=noninteractive apt-get purge -y holdfast", timeout=180)
    assert node.run("pgrep -x holdfastd").rc == 1 and node.run("pgrep -xf '/bin/sleep 100000'").rc == 1
    assert node.run("pgrep -f '^/usr/libexec/holdfast/'").rc == 1
    assert node.check("ls /etc/holdfast").strip()
    node.check("cd /root && apt-get install -y ./holdfast_*.deb", timeout=180)
    destroyed = node.run("holdfast cluster destroy --yes", timeout=120)
    assert destroyed.rc == 0, destroyed
    # .seeded is the lab's mark of a disk that it has filled.
    assert node.check("find /etc/holdfast /var/lib/holdfast -type f ! -name .seeded 2>/dev/null; true") == ""
