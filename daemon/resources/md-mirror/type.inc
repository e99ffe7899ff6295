// Traits and properties of this type. See model/properties/rows.inc.
TYPE(md_mirror, "md-mirror", .disk_fenced = true, .needs = "physical-disk")
TEXT(md_mirror, ArrayName, "", "Name of the RAID 1 array, as for mdadm --name", .must().identifies(Uniqueness::cluster, NameForm::exact).from_level(4))
NUMBER(md_mirror, CommandTimeout, 30000, "Timeout for each mdadm command", .range(1000, 3600000).in("ms").from_level(4))
