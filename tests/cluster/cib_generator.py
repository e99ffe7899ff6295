"""Generates random CIBs that are valid for a given schema of Pacemaker, with a secret in each place that can hold one."""
from __future__ import annotations

import random
import xml.etree.ElementTree as ET

SCHEMAS = ("1.0", "1.2", "1.3", "2.10", "3.9", "4.0")
SECRET = "S3CRET"
NODES = ("n1", "n2", "n3")
SCORES = ("INFINITY", "INFINITY", "-INFINITY", "-INFINITY", "100", "-100", "0")
#: "#" stands for a small number, so that resources sometimes share an address or a disk.
AGENTS = (
    *[("ocf:heartbeat:Dummy", {})] * 6,
    ("ocf:heartbeat:IPaddr2", {"ip": "192.0.2.#", "cidr_netmask": "24"}),
    ("ocf:heartbeat:Filesystem", {"device": "/dev/vg#/data", "directory": "/srv/#", "fstype": "xfs"}),
    ("ocf:heartbeat:Filesystem", {"device": "/dev/disk/by-id/wwn-0x500000000000000#-part1", "directory": "/srv/#", "fstype": "ext3"}),
    ("ocf:heartbeat:Filesystem", {"device": "//nas/#", "directory": "/mnt/#", "fstype": "cifs", "options": f"password={SECRET}"}),
    ("ocf:heartbeat:Filesystem", {"device": "/dev/md#", "directory": "/gfs/#", "fstype": "gfs2"}),
    ("ocf:heartbeat:LVM", {"volgrpname": "vg#"}),
    ("ocf:heartbeat:Raid1", {"raiddev": "/dev/md#"}),
    ("ocf:heartbeat:crypt", {"encrypted_dev": "/dev/md#", "crypt_dev": "vault#", "key_file": "/etc/key"}),
    ("ocf:heartbeat:mysql", {"test_passwd": SECRET, "additional_parameters": f"--password={SECRET}"}),
    ("ocf:heartbeat:anything", {"binfile": "/bin/true", "cmdline_options": f"{SECRET}\n"}),
    ("ocf:heartbeat:MailTo", {"email": "ops@example.com"}),
    ("ocf:pacemaker:ping", {"host_list": "192.0.2.25#"}),
    ("ocf:pacemaker:remote", {}),
    ("ocf:linbit:drbd", {"drbd_resource": "r#"}),
    ("lsb:daemon#", {}),
    ("stonith:fence_ipmilan", {"ip": "bmc#", "password": SECRET, "pcmk_host_list": "n#"}),
    ("stonith:fence_apc_snmp", {"ip": "pdu", "community": SECRET, "pcmk_host_map": "n1:1;n2:2"}),
    ("stonith:external/vcenter", {"VI_PASSWORD": SECRET}),
)
META = {"resource-stickiness": "100", "migration-threshold": "2", "target-role": "Stopped", "is-managed": "false", "priority": "-1",
        "failure-timeout": "PT5M", "ordered": "false", "collocated": "false", "clone-max": "2", "interleave": "true", "token": SECRET}


class RandomCib:
    """`ids` has the ids of all resources and constraints."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.schema = SCHEMAS[seed % len(SCHEMAS)]
        self.version = float(self.schema)
        self.count = 0
        self.ids: list[str] = []
        self.targets: list[str] = []
        self.root = ET.Element("cib", {"epoch": "1", "num_updates": "0", "admin_epoch": "0", "validate-with": f"pacemaker-{self.schema}"})
        configuration = ET.SubElement(self.root, "configuration")
        self.values(ET.SubElement(configuration, "crm_config"), "cluster_property_set",
                    {"symmetric-cluster": self.random.choice(["true"] * 5 + ["false"]), "cluster-token": SECRET})
        nodes = ET.SubElement(configuration, "nodes")
        for name in NODES:
            self.values(self.add(nodes, "node", uname=name, type="member"), "instance_attributes", {"site": self.random.choice("ab"), "key": SECRET})
        resources = ET.SubElement(configuration, "resources")
        self.template = self.primitive(resources, "template") if self.version >= 1.2 else ""
        for _ in range(self.random.randint(2, 10)):
            self.resource(resources)
        constraints = ET.SubElement(configuration, "constraints")
        if self.version >= 1.3:
            tag = self.add(ET.SubElement(configuration, "tags"), "tag")
            for name in self.random.sample(self.targets, 2):
                ET.SubElement(tag, "obj_ref", id=name)
            self.targets.append(tag.attrib["id"])
        for _ in range(self.random.randint(0, 14)):
            self.ids.append(self.random.choice([self.location, self.colocation, self.order])(constraints).attrib["id"])
        ET.SubElement(self.root, "status")

    def text(self) -> str:
        return ET.tostring(self.root, encoding="unicode")

    def chance(self, percent: int) -> bool:
        return self.random.randrange(100) < percent

    def add(self, parent: ET.Element, tag: str, **attributes: str) -> ET.Element:
        self.count += 1
        name = f"{tag}{self.count}" + self.random.choice(["", "", "", ".ü", "-" + "x" * 70])
        return ET.SubElement(parent, tag, {key.replace("_", "-"): value for key, value in attributes.items()}, id=name)

    def values(self, parent: ET.Element, kind: str, values: dict[str, str]) -> None:
        element = self.add(parent, kind)
        if self.chance(3):
            self.rule(element)
        for name, value in values.items():
            self.add(element, "nvpair", name=name, value=value)

    def meta(self, parent: ET.Element, **more: str) -> None:
        self.values(parent, "meta_attributes", {name: value for name, value in META.items() if self.chance(10)} | more)

    def primitive(self, parent: ET.Element, tag: str = "primitive") -> str:
        number = str(self.random.randint(1, 3))
        agent, parameters = self.random.choice(AGENTS)
        parts = agent.replace("#", number).split(":")
        attributes = {"class": parts[0], "type": parts[-1]} | ({"provider": parts[1]} if len(parts) == 3 else {})
        if tag == "primitive" and self.template and self.chance(10):
            attributes, parameters = {"template": self.template}, {}
        element = self.add(parent, tag, **attributes)
        self.values(element, "instance_attributes", {name: value.replace("#", number) for name, value in parameters.items()}
                    | ({"password": SECRET} if self.chance(20) else {}))
        self.meta(element)
        self.add(ET.SubElement(element, "operations"), "op", name=self.random.choice(["monitor", "start", "stop"]),
                 interval=self.random.choice(["0", "10", "1min"]), timeout=self.random.choice(["30", "1ms", "999h", "PT2M"]),
                 on_fail=self.random.choice(["restart", "restart", "fence", "block", "ignore", "stop"]))
        return self.register(element)

    def register(self, element: ET.Element) -> str:
        self.ids.append(element.attrib["id"])
        self.targets.append(element.attrib["id"])
        return element.attrib["id"]

    def resource(self, parent: ET.Element) -> None:
        kind = self.random.choice(["primitive"] * 4 + ["group"] * 3 + ["clone"] * 2 + ["promotable", "bundle"])
        if kind == "bundle" and self.version >= 2.1:
            bundle = self.add(parent, "bundle")
            ET.SubElement(bundle, "docker", image="app", options=f"--env=PASSWORD={SECRET}")
            self.register(bundle)
        elif kind in ("clone", "promotable"):
            is_master = kind == "promotable" and self.version < 4 and (self.version < 3 or self.chance(50))
            clone = self.add(parent, "master" if is_master else "clone")
            self.meta(clone, **({"promotable": "true"} if kind == "promotable" and not is_master else {}))
            self.register(clone)
            self.random.choice([self.primitive, self.group])(clone)
        else:
            (self.group if kind == "group" else self.primitive)(parent)

    def group(self, parent: ET.Element) -> str:
        group = self.add(parent, "group")
        self.meta(group)
        for _ in range(self.random.randint(1, 4)):
            self.primitive(group)
        return self.register(group)

    def rule(self, parent: ET.Element) -> None:
        scored = self.version < 4 or parent.tag == "rsc_location"
        rule = self.add(parent, "rule", boolean_op=self.random.choice(["and", "or"]), score=self.random.choice(SCORES) if scored else "0")
        for _ in range(self.random.randint(1, 2)):
            attribute, value = self.random.choice([("#uname", "n2"), ("site", "a"), ("pingd", "1"), ("key", SECRET), ("live", SECRET)])
            self.add(rule, "expression", attribute=attribute, operation=self.random.choice(["eq", "ne", "lt", "gte"]), value=value)
        if self.chance(10):
            self.add(rule, "date_expression", operation="gt", start="2030-01-01")

    def sets(self, constraint: ET.Element) -> ET.Element:
        for _ in range(self.random.randint(1, 3)):
            resource_set = self.add(constraint, "resource_set", sequential=self.random.choice(["true", "false"]))
            for name in self.random.sample(self.targets, 2):
                ET.SubElement(resource_set, "resource_ref", id=name)
        return constraint

    def location(self, parent: ET.Element) -> ET.Element:
        target = {"rsc_pattern": "^(group|primitive)[0-9]*[13]"} if self.version >= 2.1 and self.chance(10) else {"rsc": self.random.choice(self.targets)}
        if self.chance(70):
            return self.add(parent, "rsc_location", node=self.random.choice(NODES), score=self.random.choice(SCORES), **target)
        constraint = self.add(parent, "rsc_location", **target)
        self.rule(constraint)
        return constraint

    def colocation(self, parent: ET.Element) -> ET.Element:
        if self.chance(20):
            return self.sets(self.add(parent, "rsc_colocation", score=self.random.choice(SCORES)))
        first, second = self.random.sample(self.targets, 2)
        return self.add(parent, "rsc_colocation", rsc=first, with_rsc=second, score=self.random.choice(SCORES))

    def order(self, parent: ET.Element) -> ET.Element:
        strength = ({"score": self.random.choice(["0", "INFINITY"])} if self.version < 1.2
                    else {"kind": self.random.choice(["Mandatory", "Mandatory", "Optional", "Serialize"])})
        if self.chance(20):
            return self.sets(self.add(parent, "rsc_order", **strength))
        first, then = self.random.sample(self.targets, 2)
        return self.add(parent, "rsc_order", first=first, then=then, then_action=self.random.choice(["start"] * 5 + ["stop"]), **strength)
