"""A failover must not wait for pages of the programs."""
import pathlib
import re

from hfcluster import Cluster, run, wait_for

PAGE = 4096


def absent_pages(pid, section):
    program = pathlib.Path(f"/proc/{pid}/exe").resolve()
    header = re.search(rf" {re.escape(section)} +PROGBITS +(\w+) \w+ (\w+)", run("readelf", "-SW", program).stdout)
    base = re.search(rf"(?m)^(\w+)-.* {re.escape(str(program))}$", pathlib.Path(f"/proc/{pid}/maps").read_text())
    begin = int(base[1], 16) + int(header[1], 16)
    pages = range(begin // PAGE, (begin + int(header[2], 16) - 1) // PAGE + 1)
    with open(f"/proc/{pid}/pagemap", "rb", buffering=0) as pagemap:
        pagemap.seek(pages.start * 8)
        entries = memoryview(pagemap.read(len(pages) * 8)).cast("Q")
    return [page for page, entry in zip(pages, entries, strict=True) if not entry >> 63]


def test_all_code_and_data_of_holdfastd_and_its_monitor_are_resident():
    with Cluster(1) as c:
        (node,) = c.nodes
        node.cli("group", "create", "g")
        node.cli("resource", "create", "p", "--group", "g", "--type", "generic-program", "CommandLine=/bin/sleep infinity")
        node.cli("group", "online", "g")
        for pid in node.process.pid, *wait_for("the monitor runs", node.monitor_pids):
            for section in ".text", ".rodata", ".data.rel.ro", ".data":
                assert not absent_pages(pid, section), section
