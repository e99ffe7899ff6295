// Traits and properties of this type. See model/properties/rows.inc.
TYPE(nfs_export, "nfs-export", .precedes_address = true, .needs = "filesystem", .unless = "Directory")
LIST(nfs_export, Clients, "who may mount it: addresses, networks such as 192.0.2.0/24, host names, *", .must())
TEXT(nfs_export, Directory, "", "what is exported; empty: the mount point of the file system it depends on")
TEXT(nfs_export, ExportOptions, "rw,sync,no_subtree_check", "as in exports(5)")
NUMBER(nfs_export, CommandTimeout, 30000, "limit of each command, and of the start of the server", .range(100, 3600000).in("ms"))
