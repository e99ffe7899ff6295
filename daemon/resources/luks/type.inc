// Traits and properties of this type. See model/properties/rows.inc.
TYPE(luks, "luks", .disk_fenced = true, .verifies_disks = true, .needs = "physical-disk,md-mirror,volume-group")
TEXT(luks, VolumeName, "", "Name of the opened volume in /dev/mapper", .must().identifies(Uniqueness::cluster, NameForm::exact).from_level(4))
TEXT(luks, KeyFile, "", "Absolute path of the key file on each node. Only root may have access to it", .must().from_level(4))
TEXT(luks, Device, "", "Encrypted device. If empty, the disk, mirror or only logical volume in Dependencies is used", .from_level(4))
NUMBER(luks, CommandTimeout, 60000, "Timeout for each cryptsetup command", .range(1000, 3600000).in("ms").from_level(4))
