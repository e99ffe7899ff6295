"""Lets one resource of a CIB fail, in Pacemaker's scheduler and in a real cluster, and counts the instances that finally run."""
from __future__ import annotations

import collections
import copy
import json
import os
import re
import signal
import subprocess
import time
import xml.etree.ElementTree as ET

from hfcluster import wait_for

FAULTS = ("check", "start here", "start everywhere")
STORAGE = ("filesystem", "volume-group", "md-mirror", "luks")
POLICY = ("PossibleOwners", "RestartAction", "RestartThreshold", "RestartPeriod", "RetryPeriodOnFailure", "ToleratedCheckFailures")
NAMING = ("Group", "Dependencies", "Requires", "SameNodeAs", "ApartFrom", "PreferApartFrom")
#: The network namespace identifies the node.
SERVICE = """#!/bin/sh
all=${0%/*}/$2
here=$all@$(stat -Lc %i /proc/self/ns/net)
case $1 in
start) echo >>$0.actions; [ ! -e $all.broken ] && [ ! -e $here.broken ] || exit 1; setsid sleep 100000 & echo $! >$here.pid ;;
stop) echo >>$0.actions; rm -f $here.pid ;;
status) [ -e $here.pid ] && read pid <$here.pid && kill -0 $pid || exit 3 ;;
esac
"""


class Scheduler:
    """Pacemaker's scheduler, after it has started all resources."""

    def __init__(self, pacemaker, folder, xml: str) -> None:
        self.pacemaker, self.file = pacemaker, folder / "state.xml"
        cib = ET.fromstring(xml)
        self.nodes = [node.get("uname") for node in cib.iter("node")]
        options = ET.SubElement(cib.find(".//crm_config"), "cluster_property_set", id="simulation")
        ET.SubElement(options, "nvpair", id="no-fencing", name="stonith-enabled", value="false")
        for node in cib.iter("node"):
            attributes = ET.SubElement(node, "instance_attributes", id=f"attributes-{node.get('id')}")
            for name in "ping-status", "pingd":
                ET.SubElement(attributes, "nvpair", id=f"{name}-{node.get('id')}", name=name, value="1")
        self.running = self.run(cib, [f"--node-up={node}" for node in self.nodes])
        self.started = ET.parse(self.file).getroot()

    def run(self, cib: ET.Element, events: list[str]) -> dict[str, set[str]]:
        """Returns the nodes of each running primitive."""
        self.file.write_bytes(ET.tostring(cib))
        environment = self.pacemaker.environment
        subprocess.run([self.pacemaker.program("crm_simulate"), "--xml-file", self.file, "--simulate", "--quorum=true", "--save-output", self.file,
                        *events], env=environment | {"CIB_shadow_dir": str(self.file.parent)}, check=True, capture_output=True)
        status = subprocess.run([self.pacemaker.program("crm_mon"), "--output-as=xml"], env=environment | {"CIB_file": str(self.file)},
                                check=True, capture_output=True).stdout
        running = {}
        for resource in ET.fromstring(status).iter("resource"):
            for node in resource.iter("node"):
                running.setdefault(resource.get("id").partition(":")[0], set()).add(node.get("name"))
        return running

    def after(self, resource: str, fault: str) -> collections.Counter:
        cib, here = copy.deepcopy(self.started), min(self.running[resource])
        if fault == "check":
            checks = cib.findall(f".//node_state[@uname='{here}']//lrm_resource[@id='{resource}']/lrm_rsc_op[@operation='monitor']")
            events = [f"--op-inject={resource}_monitor_{max(int(check.get('interval')) for check in checks)}@{here}=7"]
        else:
            nodes = [here] if fault == "start here" else self.nodes
            events = [f"--op-inject={resource}_start_0@{node}=1" for node in nodes]
            for node in nodes:  # A failed start counts as INFINITY, but crm_simulate writes 1. The scheduler sums the counts of all operations.
                state = cib.find(f".//node_state[@uname='{node}']")
                values = ET.SubElement(ET.SubElement(state, "transient_attributes", id=state.get("id")), "instance_attributes", id=f"status-{node}")
                ET.SubElement(values, "nvpair", id=f"failures-{node}", name=f"fail-count-{resource}#controller_0", value="INFINITY")
        return collections.Counter({name: len(nodes) for name, nodes in self.run(cib, events).items()})


def renamed(settings: dict, prefix: str) -> dict:
    def rename(value):
        return [rename(item) for item in value if item != "<FILL IN>"] if isinstance(value, list) else re.sub(r"(^|\|)", rf"\1{prefix}", value)

    return {key: rename(value) for key, value in settings.items() if key in NAMING}


def run_failures(node, folder, configuration: dict, cases: list[tuple[str, str]]) -> list[collections.Counter]:
    """Each case gets its own copy of the groups, in which each resource is a script with the imported owners, dependencies and policy."""
    script, groups, resources = folder / "service", {}, {}
    script.write_text(SERVICE)
    script.chmod(0o755)
    for number, case in enumerate(cases):
        prefix = f"c{number}_"
        for name, group in configuration["groups"].items():
            groups[prefix + name] = {key: value for key, value in group.items() if key not in ("AwaitReset", "HealthProgram", "PersistentState")
                                     } | renamed(group, prefix)
        for name, resource in configuration["resources"].items():
            own = {"Type": "script", "Script": str(script), "Arguments": prefix + name, "IsAlivePollInterval": "1h"}
            if resource["Type"] in STORAGE and case == (name, "start everywhere"):  # The rules for failed storage need a storage type.
                own = {"Type": "volume-group", "VolumeGroup": f"holdfast-test-missing-{number}"}
            resources[prefix + name] = {key: resource[key] for key in POLICY if key in resource} | renamed(resource, prefix) | own | {"RestartDelay": "100ms"}
    (folder / "cases.json").write_text(json.dumps({"groups": groups, "resources": resources}))
    node.cli("apply", "--merge", "--yes", "--force", str(folder / "cases.json"))

    def is_at_rest() -> bool:
        def activity():
            return (folder / "service.actions").read_text(), [(r["name"], r["state_text"], r["restarts"]) for r in node.status()["resources"]]

        before = activity()
        time.sleep(1.5)
        return before == activity() and not any("Pending" in state for _, state, _ in before[1])

    wait_for("the groups have started", lambda: (folder / "service.actions").exists() and is_at_rest(), 120)
    for number, (name, fault) in enumerate(cases):
        if resources[f"c{number}_{name}"]["Type"] != "script":
            continue
        first, *others = folder.glob(f"c{number}_{name}@*.pid")
        if fault != "check":
            (first.with_suffix(".broken") if fault == "start here" else folder / f"c{number}_{name}.broken").touch()
        for file in [first, *others] if fault == "start everywhere" else [first]:
            os.kill(int(file.read_text()), signal.SIGKILL)
    wait_for("the cluster has handled the failures", is_at_rest, 120)
    return [collections.Counter(file.name.partition("_")[2].partition("@")[0] for file in folder.glob(f"c{number}_*.pid")
                                if os.path.exists(f"/proc/{int(file.read_text())}/exe")) for number in range(len(cases))]
