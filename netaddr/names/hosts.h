// A name in a hosts file, for nodes whose programs have to find it without a name server.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "base/error.h"
#include "netaddr/names/records.h"

namespace holdfast::names {

// What hosts(5) says after the change: one line for each address, marked with `owner`, instead of the lines
// that have that mark now. Without addresses they go.
std::string with_entries(const std::string& hosts, const std::string& owner, const Records& records);

// Does so to a file; whoever reads it finds the old one or the new one.
Status put_into_hosts(const std::string& path, const std::string& owner, const Records& records);

// Corrects a file in which names may be out of date, and adds none that is not there: for each owner that the
// file has lines of, `now` says what they have to be. Without a value they stay as they are.
using RecordsOf = std::function<std::optional<Records>(const std::string& owner)>;
Status correct_hosts(const std::string& path, const RecordsOf& now);

// The list of all hosts files that may contain names of the cluster on this node.
inline std::string hosts_list_path(const std::string& state_dir) {
  return state_dir + "/hosts-files";
}
// Adds `files` to the list durably, and the listed files to `files`.
Status remember_hosts_files(const std::string& list, std::set<std::string>* files);

}  // namespace holdfast::names
