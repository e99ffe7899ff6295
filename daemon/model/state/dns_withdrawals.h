// The DNS records that are no longer in use. holdfastd withdraws them from the DNS server.
#pragma once

#include <string>
#include <vector>

#include "model/database/tree.h"

namespace holdfast::core {

// Each value is one record: the Published list of a network name with one address, and Record, Owner and Since.
inline constexpr const char* dns_withdrawals = "cluster/DnsWithdrawals";

// Adds the records of each address in `published`. `owner` tries first, if it is a member.
void add_dns_withdrawals(std::vector<std::string> published, NodeId owner, uint64_t wall_ms, Edit* edit);

}  // namespace holdfast::core
