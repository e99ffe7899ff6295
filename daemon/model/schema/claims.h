// The object that a resource manages: a disk, an address, a unit and so on.
//
// A changed parameter takes effect at the next start. Until then the old claim stays in FormerClaims, and
// the owner of the resource removes it when the old object is no longer in use.
#pragma once

#include <map>

#include "model/database/tree.h"
#include "model/properties/property.h"

namespace holdfast::core::failover {

struct Claim {
  Uniqueness uniqueness = Uniqueness::none;
  // Equal for all spellings of one object, and empty if there is no claim. May be secret if advisory.
  std::string object;
  std::string description;  // for messages
};

Claim claim_of(std::string_view type, const Tree::Key& parameters);
Claim claim_of(const Tree& tree, const std::string& resource);

// False only if the resource has stopped everywhere and is not about to start.
bool may_be_running(const Tree& tree, const std::string& resource);

// Maps each former claim that still counts to its resource.
std::multimap<std::string, std::string> former_claims(const Tree& tree);

// Call this when `edit` gives `resource` the claim `next`.
void keep_former_claim(const Tree& tree, const std::string& resource, const Claim& next, Edit* edit);

}  // namespace holdfast::core::failover
