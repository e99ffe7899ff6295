#include "model/configuration/merge.h"

#include "model/properties/address_notation.h"
#include "model/properties/fields.h"

namespace holdfast::core {
namespace {

void overlay(const Settings& additions, Settings* settings) {
  for (const auto& [name, value] : additions) (*settings)[name] = value;
}

std::string type_in(const Settings& resource) {
  const auto type = resource.find(resource::Type.name);
  return type == resource.end() ? "" : display(type->second);
}

// An address has several notations for its prefix and its interface. The old one would contradict the new
// one.
void remove_replaced_notation(const Settings& additions, Settings* settings) {
  AddressProperties written;
  for (const auto& [name, value] : additions) written[name] = display(value);
  const auto normal = normalize_address(written);
  if (!normal) return;  // The cluster reports the invalid value.
  if (normal->contains(ip_address::PrefixLength.name) || normal->contains(ip_address::SubnetMask.name))
    for (const auto name : Names{ip_address::PrefixLength, ip_address::SubnetMask})
      settings->erase(std::string(name));
  if (normal->contains(ip_address::Network.name)) settings->erase(std::string(ip_address::Network.name));
}

}  // namespace

Result<Configuration> merged(Configuration present, const Configuration& additions) {
  overlay(additions.cluster, &present.cluster);
  for (const auto& [name, settings] : additions.types) overlay(settings, &present.types[name]);
  for (const auto& [name, settings] : additions.groups) overlay(settings, &present.groups[name]);
  for (const auto& [name, settings] : additions.resources) {
    Settings& resource = present.resources[name];
    const std::string type = type_in(resource);
    if (!type.empty() && type != type_in(settings))
      return fail(ErrorCode::already_exists,
                  fmt::format("Cannot merge resource '{}': its type is {} in the cluster, but {} in the file",
                              name, type, type_in(settings)),
                  0, "Rename the resource in the file, or delete the existing resource first");
    if (type == ip_address::type_name) remove_replaced_notation(settings, &resource);
    overlay(settings, &resource);
  }
  return present;
}

}  // namespace holdfast::core
