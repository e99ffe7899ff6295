// Traits and properties of this type. See model/properties/rows.inc.
TYPE(systemd_unit, "systemd-unit")
TEXT(systemd_unit, Unit, "", "Name of the systemd service or timer. The default suffix is .service", .must().identifies(Uniqueness::node, NameForm::service))
NUMBER(systemd_unit, StartTimeout, 0, "Timeout for starting the unit. With 0, only TimeoutStartSec applies", .range(0, 86400000).in("ms"))
NUMBER(systemd_unit, StopTimeout, 0, "Time until a stopping unit is killed. With 0, only TimeoutStopSec applies", .range(0, 86400000).in("ms"))
BOOLEAN(systemd_unit, CompareFiles, true, "Whether to warn if the unit files on a node differ from those on the owner", .from_level(3))
LIST(systemd_unit, ConfigFiles, "Files and directories below /etc or /usr that must be equal on all nodes; the drill compares them")
TEXT(systemd_unit, DataDirectoryCommand, "", "Command that prints the data directory; the unit starts only if that is on a file system in Dependencies")
