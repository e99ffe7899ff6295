"""A cluster with its quorum and its data on NVMe/TCP, for the tests of NVMe."""

from __future__ import annotations

from typing import Any

from holdfast_lab import Lab, Machine, kernel_module
from holdfast_lab.cluster import LabCluster, Scribbler

STORAGE_NETS = ("front", "back")


def nvme_cluster(lab: Lab) -> LabCluster:
    """Returns a cluster with write gates, whose group "records" is online on LUN 1."""
    kernel_module.load(*lab.nodes)
    lab.each(lambda node: node.check("mkdir -p /persist/overlay/root && cp /root/holdfast.ko /persist/overlay/root/"))
    lab.each(lab.storage.connect)
    first = lab.nodes[0]
    cluster = LabCluster(lab)
    cluster.quorum = lab.storage.device(first, 0)
    cluster.form()
    cluster.make_group(disk=lab.storage.device(first, 1))
    return cluster


def resource(cluster: LabCluster, node: Machine, name: str) -> dict[str, Any]:
    return next(found for found in cluster.status(node)["resources"] if found["name"] == name)


class NvmeScribbler(Scribbler):
    HOW = "nvme"

    def disk(self) -> str:
        return self.cluster.lab.storage.device(self.node, 1)
