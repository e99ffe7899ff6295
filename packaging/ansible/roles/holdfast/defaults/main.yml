---
# The inventory host that creates the cluster and issues join tokens. Do not change it later.
holdfast_first_node: ""
holdfast_cluster_name: ""
holdfast_node_name: "{{ inventory_hostname_short }}"
# Addresses of this node, one per network: ["lan=10.0.1.1", "san=10.0.2.1"]
holdfast_addresses: []
# iscsi://ADDRESS:PORT/TARGET/LUN or /dev/disk/by-id/…, the same on every node.
holdfast_quorum: ""
# A name in the repositories of the node, or a .deb or .rpm file on the control machine. Leave empty to skip the installation.
holdfast_package: holdfast
# Other packages to install, by their keys in files/distributions.txt: [module-tools, kernel-headers, iscsi-initiator, multipath]
holdfast_needs: []
# The text of a file for 'holdfast apply': "{{ lookup('file', 'prod.toml') }}". Leave empty to keep the configuration.
holdfast_configuration: ""
