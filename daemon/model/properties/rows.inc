// The rows: what may be set on the cluster, a node, a group, a resource or a resource type, and the private
// parameters of the resource types of this release: where, name, default, help; then range, unit and the rest.
// Names, defaults and ranges are the classic ones (2003 era, with the 2008 restart policy) unless the help
// says "was": those were changed on purpose. table.cc makes the table of it, fields.h the
// names that code uses.
// clang-format off
TEXT(cluster, Name, "", "name of the cluster", .by("a new cluster"))
TEXT(cluster, Id, "", "identity of the cluster", .by("a new cluster"))
TEXT(cluster, Description, "", "free text for people")
NUMBER(cluster, FunctionalLevel, 0, "highest version whose updates may be issued", .by("holdfast cluster upgrade"))
BOOLEAN(cluster, Maintenance, false, "monitoring goes on, actions do not", .by("holdfast cluster maintenance"))
TIMED(cluster, HeartbeatIntervalMs, heartbeat_interval, "time between two heartbeats on a network (was 1200)")
TIMED(cluster, HeartbeatTimeoutMs, heartbeat_timeout, "silence after which a node counts as lost (was 7200)")
TIMED(cluster, LeaseMarginMs, lease_margin, "what a node may still act after its timeout")
TIMED(cluster, QuorumStallMaxMs, quorum_stall_max, "how long the quorum LUN may not answer before everything stops, unless every node is a member")
TIMED(cluster, UpdateTimeoutMs, update_timeout, "a member that does not acknowledge an update for so long is removed")
TIMED(cluster, MonitorSilenceMs, monitor_silence, "Resource monitors stop all resources when holdfastd is silent for this time, or for HeartbeatTimeoutMs + LeaseMarginMs if that is longer")
NUMBER(cluster, ClusterEnforcedAntiAffinity, 0, "1: groups that share an anti-affinity class never share a node", .range(0, 1))
NUMBER(cluster, QuorumArbitrationTimeMax, 20, "limit of an arbitration", .range(1, 3600).in("s").left_out("the timing properties bound it"))
NUMBER(cluster, ClusterGroupWaitDelay, 120, "a group waits so long for one of its preferred owners when the cluster starts", .range(0, 3600).in("s"))
NUMBER(cluster, ShutdownTimeoutInMinutes, rows::in_ms(orderly_stop_max) / 60'000, "a node that has not stopped in an orderly way after so long ends everything by force (was 20)", .range(1, 1440).in("min"))
BOOLEAN(cluster, DrainOnShutdown, true, "a node that stops moves its groups away first; else it ends them, and others take them over when it has left")
NUMBER(cluster, RequestReplyTimeout, 60, "limit of a request between nodes", .range(5, 1440).in("min").left_out("UpdateTimeoutMs bounds what nodes ask of each other"))
NUMBER(cluster, QuarantineThreshold, 3, "a node that leaves so often within an hour without a word gets groups only when no other can take them; 0: never", .range(0, infinite))
NUMBER(cluster, QuarantineDuration, 7200, "for so long", .range(0, infinite).in("s"))
NUMBER(cluster, GroupDependencyTimeout, 600, "a group starts after so long also without the groups that it depends on", .range(0, infinite).in("s"))
TEXT(cluster, TimeZone, "", "POSIX rule for the hours that people set, such as CET-1CEST,M3.5.0,M10.5.0/3; empty: UTC")
BOOLEAN(cluster, EnableEventLogReplication, true, "journal entries of the cluster service reach the journals of all nodes")
LIST(cluster, EventLogUnits, "units of systemd whose entries do so too, such as postgresql.service; *: all")
NUMBER(cluster, EventLogPriority, 4, "of those units, entries of this priority and graver", .range(0, 7).named("0=emerg,1=alert,2=crit,3=err,4=warning,5=notice,6=info,7=debug"))
NUMBER(cluster, ClusterLogLevel, 3, "what every service writes to the journal; absent: as its configuration file says", .none().range(0, 5).named("0=Nothing,1=Errors,2=Warnings,3=Information,4=Details,5=Details"))
NUMBER(cluster, CertificateLife, 825 * 24 * 60, "how long certificates of nodes are valid (825 days); a node gets its next one after two thirds of it", .range(1, 3650 * 24 * 60).in("min").from_level(3))
NUMBER(cluster, BackupKeep, 14, "each node makes a backup a day and keeps so many; 0: it makes none", .range(0, 1000).from_level(3))
TEXT(cluster, BackupFolder, "/var/backups/holdfast", "where, on each node", .from_level(3))
NUMBER(cluster, DefaultNetworkRole, 3, "role of new networks", .range(0, 3).left_out("every network carries heartbeats, and clients where a group has an address"))
NUMBER(cluster, SecurityLevel, 2, "traffic between nodes is always encrypted", .range(2, 2).left_out("traffic between nodes is always encrypted"))

TEXT(node, Name, "", "name of the node", .by("holdfast node add"))
LIST(node, Addresses, "\"network=address\", one each network", .by("holdfast node add"))
NUMBER(node, Port, 7420, "UDP and TCP port of the service", .range(1, 65535).by("holdfast node add"))
TEXT(node, Fingerprint, "", "SHA-256 of its certificate", .by("holdfast cluster join"))
BOOLEAN(node, Paused, false, "keeps its groups, takes no new ones", .by("holdfast node pause | resume"))
TEXT(node, Description, "", "free text for people")
TEXT(node, Protection, "", "what stops its writes when it may not write", .by("the node itself"))
NUMBER(node, NodeWeight, 1, "votes", .range(0, 1).left_out("a disk decides who has the quorum, not votes"))
BOOLEAN(node, EnableEventLogReplication, true, "event-log entries of this node reach all others", .left_out("it is one setting for the cluster"))

TEXT(group, Description, "", "free text for people")
BOOLEAN(group, PersistentState, true, "wanted online; new groups are (was FALSE)", .by("holdfast group online | offline"))
BOOLEAN(group, Maintenance, false, "monitoring goes on, actions do not", .by("holdfast cluster maintenance group:NAME"))
LIST(group, PreferredOwners, "node names, best first")
NUMBER(group, FailoverThreshold, infinite, "failovers tolerated in a FailoverPeriod", .range(0, infinite).named("4294967295=nodes-1"))
NUMBER(group, FailoverPeriod, 6, "period in which failovers are counted", .range(0, 1193).in("h"))
NUMBER(group, AutoFailbackType, 0, "move back to a preferred owner that returned", .range(0, 1).named("0=Prevent,1=Allow"))
NUMBER(group, FailbackWindowStart, 0, "first hour of the day in which failback is allowed", .none().range(0, 23).in("hour"))
NUMBER(group, FailbackWindowEnd, 0, "hour at which it ends; before the start: past midnight", .none().range(0, 23).in("hour"))
NUMBER(group, FailbackDelay, 0, "a node has to be back for so long before its groups return to it", .range(0, 86400).in("s").from_level(3))
LIST(group, FailbackDays, "days on which failback is allowed: mon, tue, wed, thu, fri, sat, sun; empty: all. A night belongs to the day on which it began")
LIST(group, AntiAffinityClassNames, "groups that share a class name prefer different nodes")
NUMBER(group, Priority, 2000, "order of placement; 0: does not start by itself", .range(0, 3000).named("0=NoAutoStart,1000=Low,2000=Medium,3000=High"))
NUMBER(group, ColdStartSetting, 0, "1: does not start with the cluster; 2 is as 0", .range(0, 2).named("0=Always,1=DoNotStart,2=Allowed"))
NUMBER(group, GroupStartDelay, 0, "a node that got the group waits so long before it starts it", .range(0, 1'800'000).in("ms"))
LIST(group, Dependencies, "groups that are online before this one starts; it ends without them")
NUMBER(group, ResiliencyPeriod, 0, "wait for an isolated owner", .in("s").left_out("a node that is cut off may not write, so there is nothing to wait for"))
NUMBER(group, DefaultOwner, 0, "number of the node where it starts first when it prefers none", .none().range(1, 64))

TEXT(resource, Description, "", "free text for people")
LIST(resource, CheckpointFiles, "absolute paths of files and folders that follow the resource from node to node", .next_online())
NUMBER(resource, CheckpointKeep, 5, "so many versions of them are kept", .range(1, 100))
TEXT(resource, Group, "", "group of the resource", .by("holdfast resource move"))
TEXT(resource, Type, "", "resource type", .by("holdfast resource create"))
LIST(resource, Dependencies, "resources of the same group that must be online first; of \"ip1|ip2\" one is enough")
LIST(resource, PossibleOwners, "names of the nodes that can run it; empty: all")
BOOLEAN(resource, AllowSharing, false, "Whether another resource may manage the same unit, mount point, agent instance or network name")
BOOLEAN(resource, PersistentState, false, "wanted online; absent: as its group", .none().by("holdfast resource online | offline"))
BOOLEAN(resource, Maintenance, false, "monitoring goes on, actions do not", .by("holdfast cluster maintenance resource:NAME"))
NUMBER(resource, LooksAlivePollInterval, rows::in_ms(looks_alive_default), "time between quick checks", .range(10, infinite).in("ms").next_online())
NUMBER(resource, IsAlivePollInterval, rows::in_ms(is_alive_default), "time between thorough checks (was 60000)", .range(10, infinite).in("ms").next_online())
NUMBER(resource, PendingTimeout, rows::in_ms(pending_timeout_default), "limit between two reports of progress while going online or offline", .range(10, infinite).in("ms"))
NUMBER(resource, RestartAction, 2, "what a failure does", .range(0, 2).named("0=DontRestart,1=RestartNoNotify,2=RestartNotify"))
NUMBER(resource, RestartThreshold, 3, "restarts tolerated in a RestartPeriod", .range(0, infinite))
NUMBER(resource, RestartPeriod, 900000, "period in which restarts are counted", .range(0, infinite).in("ms"))
NUMBER(resource, RestartDelay, 500, "pause before a restart", .range(0, infinite).in("ms"))
NUMBER(resource, RetryPeriodOnFailure, 3600000, "one more try after so long in the state Failed", .range(0, infinite).in("ms").named("4294967295=never"))
BOOLEAN(resource, SeparateMonitor, false, "runs in a monitor process of its own; set by the cluster when its plug-in ended a shared one", .next_online())
NUMBER(resource, DeadlockTimeout, rows::in_ms(deadlock_timeout_default), "a call of its plug-in that does not return for so long hangs, and its monitor is ended (was 300000)", .range(1000, infinite).in("ms").next_online())
NUMBER(resource, EmbeddedFailureAction, 2, "answer to failures inside a virtual machine", .range(0, 2).left_out("nothing looks into virtual machines"))

BOOLEAN(type, SeparateMonitor, false, "resources of the type share a monitor process of their own", .next_online())
NUMBER(type, LooksAlivePollInterval, rows::in_ms(looks_alive_default), "of resources that have none of their own", .none().range(10, infinite).in("ms").next_online())
NUMBER(type, IsAlivePollInterval, rows::in_ms(is_alive_default), "of resources that have none of their own", .none().range(10, infinite).in("ms").next_online())
NUMBER(type, PendingTimeout, rows::in_ms(pending_timeout_default), "of resources that have none of their own", .none().range(10, infinite).in("ms"))
NUMBER(type, DeadlockTimeout, rows::in_ms(deadlock_timeout_default), "of resources that have none of their own", .none().range(1000, infinite).in("ms").next_online())

// CMake generates this list of daemon/resources/*/type.inc. Each file begins with TYPE(identifier, name, TypeTraits...).
#include "resource_types.inc"

#undef TYPE
#undef NUMBER
#undef BOOLEAN
#undef TEXT
#undef LIST
#undef TIMED
