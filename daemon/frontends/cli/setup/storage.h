// Plans the iSCSI logins and multipath, and validates the choice of disks.
#pragma once

#include "frontends/cli/setup/plan.h"

namespace holdfast::setup {

// Converts ADDRESS or ADDRESS:PORT to the spelling of iscsiadm.
Result<std::string> parse_portal(const std::string& text);
// Converts the text of --chap-file to lines of an open-iscsi record. An error never quotes the text.
Result<std::string> chap_settings(const std::string& text, const std::string& file);
std::set<std::string> offered_targets(const Hosts& hosts);
Status plan_logins(const Hosts& hosts, const Options& options, Plan* plan);

// Returns the disks that all hosts see, and that no host uses for itself. A disk is empty only if every host
// says so.
Disks shared_disks(const Hosts& hosts);
std::string contents_text(const Disk& disk);
// Returns the identity for a WWN or a suffix. The disk is one of shared_disks().
Result<std::string> find_disk(const Hosts& hosts, const std::string& text);
// Covers the `chosen` disks and, on new hosts, the disks that the cluster already uses.
Status plan_multipath(const Hosts& hosts, std::set<std::string> chosen, Plan* plan);

}  // namespace holdfast::setup
