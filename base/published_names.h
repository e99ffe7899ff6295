// Names of the values with which the built-in plug-ins and holdfastd coordinate updates, checks and disk
// space. proto/published.h has the other published values that the cluster evaluates.
#pragma once

namespace holdfast {

namespace published_name {
// An update_phase. While it is set, the monitor calls is_alive often, and ignores the event descriptor.
inline constexpr const char* update = "Update";
// With progress: why the start takes long. With Update: the service is stopped, for this reason.
inline constexpr const char* waiting = "Waiting";
// The last check_request that has been answered. Only resources that publish this value get requests.
inline constexpr const char* checked = "Checked";
inline constexpr const char* note_prefix = "Note.";  // Each such value is a note in the status.

// The owner of a unit publishes these for the preflight of the other nodes.
inline constexpr const char* unit_files = "UnitFiles";
inline constexpr const char* unit_package = "UnitPackage";
inline constexpr const char* config_files = "ConfigChecksums";
// The database keeps the values with these prefixes while the unit is stopped.
inline constexpr const char* main_program = "MainProgram";
inline constexpr const char* needs = "Needs";
// During the first inspection after a start or with a new command: the value that Needs is going to have.
inline constexpr const char* awaited_needs = "AwaitedNeeds";

// Of a file system. Space is a measurement, and never enters the database. It reads
// "SIZE-BYTES FREE-BYTES INODES FREE-INODES CHECK-REQUEST". The other two are "space" or "inodes".
inline constexpr const char* space = "Space";
inline constexpr const char* low = "Low";
inline constexpr const char* full = "Full";
}  // namespace published_name

namespace update_phase {
inline constexpr const char* running = "running";  // The service has started during its update.
inline constexpr const char* waiting = "waiting";
inline constexpr const char* overdue = "overdue";  // The scheduler moves the group if it can.
inline constexpr const char* restart = "restart";  // The owner restarts the resource, and counts no failure.
}  // namespace update_phase

// A parameter that holdfastd adds. A new number asks the plug-in to repeat its checks at once.
inline constexpr const char* check_request = "CheckRequest";

// In the answer of a preflight, this character separates findings, and this prefix marks a note.
inline constexpr char finding_separator = '\f';
inline constexpr const char* note_mark = "Note: ";

}  // namespace holdfast
