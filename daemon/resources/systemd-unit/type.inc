// Traits and properties of this type. See model/properties/rows.inc.
TYPE(systemd_unit, "systemd-unit")
TEXT(systemd_unit, Unit, "", "service of systemd; without a suffix: .service", .must().identifies(Uniqueness::node, NameForm::service))
NUMBER(systemd_unit, StartTimeout, 0, "after so long its start has failed; 0: only the unit's own limit counts (TimeoutStartSec)", .range(0, 86400000).in("ms"))
NUMBER(systemd_unit, StopTimeout, 0, "after so long it is killed; 0: only the unit's own limit counts (TimeoutStopSec)", .range(0, 86400000).in("ms"))
BOOLEAN(systemd_unit, CompareFiles, true, "the status warns of a node on which the files of the unit differ from the owner's", .from_level(3))
LIST(systemd_unit, ConfigFiles, "files and directories below /etc or /usr that must be equal on all nodes; the drill compares them")
TEXT(systemd_unit, DataDirectoryCommand, "", "command that prints the data directory; the unit starts only if that is on a file system in Dependencies")
