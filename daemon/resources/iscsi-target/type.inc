// Traits and properties of this type. See model/properties/rows.inc.
TYPE(iscsi_target, "iscsi-target", .verifies_disks = true, .needs = "ip-address")
TEXT(iscsi_target, Target, "", "its name: iqn.2026-12.com.example:shop", .must().identifies(Uniqueness::cluster))
LIST(iscsi_target, Initiators, "names of those who may use it; * for anybody", .must())
LIST(iscsi_target, LogicalUnits, "each NUMBER=DEVICE; empty: unit 0 is the disk it depends on")
TEXT(iscsi_target, CredentialsFile, "", "one line, USER PASSWORD, which initiators need (CHAP); on every node")
NUMBER(iscsi_target, Port, 3260, "of the addresses that it depends on", .range(1, 65535))
NUMBER(iscsi_target, CommandTimeout, 30000, "limit of serving it, and of ending its sessions", .range(1000, 3600000).in("ms"))
