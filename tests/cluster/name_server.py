"""A real name server (BIND), which takes signed updates only."""
from __future__ import annotations

import contextlib
import pathlib
import subprocess
from collections.abc import Iterator

from hfcluster import Cluster, run, wait_for

SERVER = "10.99.1.254"
CONFIG = """
include "{key}";
options {{ directory "{folder}"; listen-on {{ {server}; }}; listen-on-v6 {{ none; }}; recursion no; dnssec-validation no; pid-file none;
          session-keyfile none; }};
controls {{ }};
zone "cluster.test" {{ type master; file "{folder}/forward"; update-policy {{ grant cluster zonesub ANY; }}; }};
zone "99.10.in-addr.arpa" {{ type master; file "{folder}/reverse"; update-policy {{ grant cluster zonesub ANY; }}; }};
"""
ZONE = "$TTL 60\n@ SOA ns.cluster.test. root.cluster.test. 1 60 60 60 60\n@ NS ns.cluster.test.\n"


@contextlib.contextmanager
def bind(cluster: Cluster) -> Iterator[pathlib.Path]:
    """In the switch namespace, with the file of its key."""
    folder = cluster.folder / "named"
    folder.mkdir()
    key = folder / "key"
    key.write_text(run("tsig-keygen", "cluster").stdout)
    (folder / "forward").write_text(ZONE + f"ns A {SERVER}\n")
    (folder / "reverse").write_text(ZONE)
    config = folder / "named.conf"
    config.write_text(CONFIG.format(key=key, folder=folder, server=SERVER))
    process = subprocess.Popen(["ip", "netns", "exec", cluster.switch, "/usr/sbin/named", "-f", "-c", str(config)],
                               stdout=open(folder / "log", "w"), stderr=subprocess.STDOUT)
    try:
        wait_for("the name server answers", lambda: asked(cluster, "ns.cluster.test") == {SERVER}, 20)
        yield key
    finally:
        process.terminate()
        process.wait(timeout=30)


def asked(cluster: Cluster, name: str, kind: str = "A") -> set[str]:
    argv = ["dig", f"@{SERVER}", "+short", "+time=1", "+tries=1", *(["-x", name] if kind == "PTR" else [name, kind])]
    return set(run("ip", "netns", "exec", cluster.switch, *argv, check=False).stdout.split())
