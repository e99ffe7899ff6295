"""Helpers for the tests of apply, rollback and restore. The clusters need `journals=True`, which gives each node a private /srv."""
from __future__ import annotations

import contextlib
import json
import os
import pathlib
import pty
import select
import socket
import subprocess
from collections.abc import Iterator

import pytest
from administration import create, local
from hfcluster import Cluster, Node, run, wait_for
from support import patient

SLEEP = "/bin/sleep 1000000"


def long(value: str):
    """Returns a test parameter that runs only in the long tier."""
    return pytest.param(value, marks=pytest.mark.long)


def program(group: str, name: str, **properties) -> dict:
    """Returns the settings of a program that pid_of() can find."""
    return {"Group": group, "Type": "generic-program", "CommandLine": SLEEP, "Environment": [f"TEST_RESOURCE={name}"], **properties}


def create_program(node: Node, name: str, group: str, *properties: str) -> None:
    create(node, name, group, "generic-program", f"CommandLine={SLEEP}", f"Environment=TEST_RESOURCE={name}", *properties)


def start_group(node: Node, name: str, *properties: str) -> None:
    """Starts a group with one program on `node`. Both get `name`, and the program gets `properties`."""
    node.cli("group", "create", name, "PersistentState=0")
    create_program(node, name, name, *properties)
    node.cli("group", "online", name, "--node", node.name)


def delete_group(node: Node, name: str) -> None:
    node.cli("group", "offline", name)
    node.cli("--yes", "group", "delete", name, "--force")


def pid_of(cluster: Cluster, name: str) -> int | None:
    """Returns the process of a program on any node."""
    for node in cluster.nodes:
        for pid in run("ip", "netns", "pids", node.ns).stdout.split():
            with contextlib.suppress(OSError):
                if f"TEST_RESOURCE={name}".encode() in pathlib.Path(f"/proc/{pid}/environ").read_bytes().split(b"\0"):
                    return int(pid)
    return None


def stored(node: Node, key: str) -> dict:
    """Returns the values of a key, or nothing if the key does not exist."""
    return json.loads(node.cli("--json", "db", "export", key, check=False).stdout or "{}").get(key, {})


def last_update(node: Node) -> str:
    return str(node.status()["quorum"]["last_sequence"])


def definition(configuration: dict) -> dict:
    """Returns a configuration without its empty tables and wanted states."""
    return {table: {name: {key: value for key, value in values.items() if key != "PersistentState"} if table != "cluster" else values
                    for name, values in objects.items()} for table, objects in configuration.items() if objects}


def exported(node: Node) -> dict:
    return definition(node.json("cluster", "export"))


def write_configuration(node: Node, configuration: dict) -> str:
    path = node.folder / "wanted.json"
    path.write_text(json.dumps(configuration))
    return str(path)


def apply(node: Node, configuration: dict, *options: str, check: bool = True) -> subprocess.CompletedProcess:
    return node.cli("--yes", "apply", write_configuration(node, configuration), *options, check=check)


def make_backup(node: Node) -> str:
    path = node.folder / "backup"
    path.unlink(missing_ok=True)
    node.cli("backup", "create", str(path))
    return str(path)


def versions(node: Node, resource: str) -> list[dict]:
    return next((entry["versions"] for entry in node.json("checkpoint", "list") if entry["resource"] == resource), [])


def await_capture(owner: Node, resource: str) -> None:
    wait_for(f"the files of {resource} are stored", lambda: versions(owner, resource) and not owner.json("checkpoint", "diff", resource)["changes"], 10)


def saved_copies(node: Node, path: str) -> list[str]:
    """Returns the content of each saved copy of a file."""
    return sorted(copy.read_text().strip() for copy in node.folder.glob(f"state/saved-files/*{path}"))


def begin(node: Node, *argv: str, **options) -> subprocess.Popen:
    """Starts a command without waiting for it."""
    options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True} | options
    return subprocess.Popen([*node.inside, str(node.build / "bin/holdfast"), "--socket", str(node.socket), *argv], **options)


def at_once(*commands: tuple[Node, list[str]]) -> list[int]:
    """Runs the commands concurrently, and returns their exit codes."""
    calls = [begin(node, *argv) for node, argv in commands]
    for call in calls:
        print(call.communicate(timeout=patient(60))[0])
    return [call.returncode for call in calls]


class Terminal:
    """A command that runs on a terminal, and therefore asks for confirmation."""

    PROMPT = "[y/N]"

    def __init__(self, call: subprocess.Popen, master: int) -> None:
        self.call, self.master = call, master

    def read(self) -> str:
        """Returns the output up to the next prompt, or up to the exit."""
        text = ""
        with contextlib.suppress(OSError):  # EIO after the exit
            while self.PROMPT not in text:
                assert select.select([self.master], [], [], patient(30))[0], f"the command hangs after: {text}"
                text += os.read(self.master, 65536).decode()
        return text

    def answer(self, word: str) -> str:
        os.write(self.master, f"{word}\n".encode())
        return self.read()

    def exit_code(self) -> int:
        return self.call.wait(patient(30))


@contextlib.contextmanager
def at_prompt(node: Node, *argv: str) -> Iterator[Terminal]:
    """Runs a command until it asks for confirmation."""
    master, slave = pty.openpty()
    call = begin(node, *argv, stdin=slave, stdout=slave, stderr=slave)
    os.close(slave)
    try:
        terminal = Terminal(call, master)
        assert Terminal.PROMPT in terminal.read()
        yield terminal
    finally:
        call.kill()
        call.wait()
        os.close(master)


def interrupt_restore(node: Node, backup: str, resource: str) -> None:
    """Kills `backup restore` after it has created `resource`, and before its next request reaches holdfastd. A relay makes that moment exact."""
    path = node.folder / "relay.sock"
    path.unlink(missing_ok=True)
    with socket.socket(socket.AF_UNIX) as listener, socket.socket(socket.AF_UNIX) as daemon:
        listener.bind(str(path))
        listener.listen()
        listener.settimeout(patient(30))
        daemon.connect(str(node.socket))
        with subprocess.Popen([*node.inside, node.build / "bin/holdfast", "--socket", path, "--yes", "backup", "restore", backup]) as call:
            try:
                with listener.accept()[0] as client:
                    while True:
                        (source, *_), _, _ = select.select([client, daemon], [], [], patient(30))
                        data = source.recv(1 << 20)
                        assert data, f"the restore finished without creating {resource}"
                        if source is client and stored(node, f"resources/{resource}"):
                            call.kill()
                            return
                        (daemon if source is client else client).sendall(data)
            finally:
                call.kill()


def restore(node: Node, backup: str, *options: str) -> subprocess.CompletedProcess:
    return local(node, "--yes", "backup", "restore", backup, *options)
