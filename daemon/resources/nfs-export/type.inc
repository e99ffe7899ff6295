// Traits and properties of this type. See model/properties/rows.inc.
TYPE(nfs_export, "nfs-export", .precedes_address = true, .needs = "filesystem", .unless = "Directory")
LIST(nfs_export, Clients, "Allowed clients: addresses, networks such as 192.0.2.0/24, host names, or *", .must())
TEXT(nfs_export, Directory, "", "Directory to export. If empty, the mount point of the file system in Dependencies")
TEXT(nfs_export, ExportOptions, "rw,sync,no_subtree_check", "Export options, as in exports(5)")
BOOLEAN(nfs_export, ReclaimV4Locks, true, "Whether NFSv4 clients reclaim their locks after a move. New opens wait until all clients have done so", .from_level(4))
NUMBER(nfs_export, CommandTimeout, 30000, "Timeout for each command and for starting the NFS server", .range(100, 3600000).in("ms"))
