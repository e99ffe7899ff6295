#include "model/schema/claims.h"

#include <algorithm>
#include <filesystem>

#include "base/disk_identity.h"
#include "model/database/paths.h"
#include "model/properties/fields.h"
#include "model/properties/ip_text.h"
#include "model/state/group_state.h"
#include "model/state/left.h"
#include "model/state/retries.h"

namespace holdfast::core::failover {
namespace {

std::string canonical_address(const std::string& text) {
  const auto ip = objects::parse_ip(text);
  if (!ip) return text;
  std::string bytes;
  for (size_t i = objects::is_ipv4(*ip) ? 12 : 0; i < ip->size(); ++i)
    append_item(bytes, ".", std::to_string((*ip)[i]));
  return bytes;
}

std::string canonical_value(NameForm form, const Value& value) {
  if (value.has_list()) {
    std::vector<std::string> items(value.list().items().begin(), value.list().items().end());
    std::sort(items.begin(), items.end());
    return display(list_value(std::move(items)));
  }
  std::string text = display(value);
  if (form == NameForm::address) return canonical_address(text);
  if (form == NameForm::path) return std::filesystem::path(text + "/").lexically_normal();
  if (form == NameForm::service) return text.ends_with(".service") ? text : text + ".service";
  if (form == NameForm::exact) return text;
  return to_lower_ascii(is_lun_url(text) ? std::string(without_login(text)) : text);
}

}  // namespace

Claim claim_of(std::string_view type, const Tree::Key& parameters) {
  Claim claim;
  for (const Property& property : all_properties()) {
    if (property.uniqueness == Uniqueness::none || property.type != type) continue;
    const Value* value = parameters.find(property.name);
    if (value == nullptr) continue;
    const std::string name = (claim.object.empty() ? "" : " and ") + std::string(property.name);
    const std::string canonical = canonical_value(property.form, *value);
    claim.uniqueness = property.uniqueness;
    claim.object.append(name).append("=").append(canonical);
    claim.description += name;
    if (!property.secret)
      claim.description += " '" + (is_lun_url(value->text()) ? canonical : display(*value)) + "'";
  }
  return claim;
}

Claim claim_of(const Tree& tree, const std::string& resource) {
  return claim_of(tree.get(resource_path(resource), resource::Type), tree.key(parameters_path(resource)));
}

bool may_be_running(const Tree& tree, const std::string& resource) {
  const Tree::Key& key = tree.key(resource_path(resource));
  const Tree::Key& group = tree.key(group_path(key.get(resource::Group)));
  const ResourceState state = resource_state(tree, resource);
  if (state != ResourceState::offline && state != ResourceState::failed) return true;
  const bool wanted = is_switched_on(key, group.number(group::PersistentState) != 0);
  return (wanted && !is_kept_down(tree, read_group(tree, key.get(resource::Group)), resource)) ||
         !read_left(tree, resource).empty();
}

std::multimap<std::string, std::string> former_claims(const Tree& tree) {
  std::multimap<std::string, std::string> claims;
  tree.visit_children("resources", [&](std::string_view name, const Tree::Key& key) {
    // An owner that runs an earlier release never removes the value.
    if (key.find(resource::FormerClaims) == nullptr || !may_be_running(tree, std::string(name))) return;
    for (auto& object : key.get(resource::FormerClaims)) claims.emplace(std::move(object), name);
  });
  return claims;
}

void keep_former_claim(const Tree& tree, const std::string& resource, const Claim& next, Edit* edit) {
  const Claim claim = claim_of(tree, resource);
  if (claim.uniqueness <= Uniqueness::advisory || claim.object == next.object) return;
  const std::string path = resource_path(resource);
  auto former = tree.get(path, resource::FormerClaims);
  if (!is_in(claim.object, former)) former.push_back(claim.object);
  edit->set(path, resource::FormerClaims, former);
}

}  // namespace holdfast::core::failover
