// Traits and properties of this type. See model/properties/rows.inc.
TYPE(volume_group, "volume-group", .disk_fenced = true, .needs = "physical-disk,md-mirror,luks")
TEXT(volume_group, VolumeGroup, "", "Name of the LVM volume group", .must().identifies(Uniqueness::cluster, NameForm::exact))
NUMBER(volume_group, CommandTimeout, 60000, "Timeout for each LVM command", .range(1000, 3600000).in("ms"))
