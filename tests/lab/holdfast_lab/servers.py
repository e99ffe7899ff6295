"""Gives the nodes of `Lab(servers=True)` the prerequisites of the first-cluster guide, which calls them n1, n2 and so on."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from . import config, kernel_module
from .lab import Lab
from .machine import Node

#: All guests share the host key of their image, which also serves as root's key.
KEY = "/etc/ssh/ssh_host_ed25519_key"


def allow_ssh(lab: Lab, nodes: Sequence[Node] | None = None) -> None:
    """Lets root log in to every node by its name in the lab or in the guides. Host keys are known, and are checked."""
    hosts = "".join(f"Host {node.name} n{number}\n HostName {node.ip('front')}\n" for number, node in enumerate(lab.nodes, 1))

    def allow(node: Node) -> None:
        public = node.get(KEY + ".pub").decode()
        node.put("/root/.ssh/authorized_keys", public, mode=0o600)
        node.put("/root/.ssh/known_hosts", "".join(f"{other.ip('front')} {public}" for other in lab.nodes))
        # The default key exchange takes seconds under emulation.
        node.put("/root/.ssh/config", f"IdentityFile {KEY}\nKexAlgorithms curve25519-sha256\n{hosts}", mode=0o600)
        node.check("sed -i '/pam_motd/d; /common-session/d' /etc/pam.d/sshd")  # So does a login session.
        node.check("systemctl enable --no-reload ssh && systemctl start ssh", timeout=300)

    lab.each(allow, nodes)


def install_module(lab: Lab, nodes: Sequence[Node] | None = None) -> None:
    """Installs the kernel module without loading it. The package does the same with DKMS, which takes minutes under emulation."""
    module = kernel_module.build(lab.images.kernel_version)

    def install(node: Node) -> None:
        node.put(f"/usr/lib/modules/{lab.images.kernel_version}/updates/holdfast.ko", module)
        node.check("depmod", timeout=600)

    lab.each(install, nodes)


def unpack_package(name: str, directory: Path) -> Path:
    """Downloads a package of the host's distribution, and returns the directory with its files and scripts."""
    config.tool("apt-get", "-o", "APT::Sandbox::User=root", "download", name, cwd=directory)
    config.tool("dpkg-deb", "--raw-extract", next(directory.glob(f"{name}_*.deb")), directory / name)
    return directory / name
