// Traits and properties of this type. See model/properties/rows.inc.
TYPE(iscsi_target, "iscsi-target", .verifies_disks = true, .needs = "ip-address")
TEXT(iscsi_target, Target, "", "Target name, such as iqn.2026-12.com.example:shop", .must().identifies(Uniqueness::cluster))
LIST(iscsi_target, Initiators, "Names of the allowed initiators, or * for all", .must())
LIST(iscsi_target, LogicalUnits, "NUMBER=DEVICE entries. If empty, LUN 0 is the disk in Dependencies")
TEXT(iscsi_target, CredentialsFile, "", "File on every node with the CHAP login as one line: USER PASSWORD")
NUMBER(iscsi_target, Port, 3260, "TCP port on the addresses in Dependencies", .range(1, 65535))
NUMBER(iscsi_target, CommandTimeout, 30000, "Timeout for starting the target and for closing its sessions", .range(1000, 3600000).in("ms"))
