#include "frontends/cli/objects/absent_names.h"

#include <net/if.h>

#include <optional>

#include "holdfast/named.h"
#include "model/database/paths.h"
#include "model/properties/fields.h"
#include "netaddr/netlink.h"
#include "ops/session/read.h"
#include "ops/session/service.h"

namespace holdfast::cli {
namespace {

bool lacks_unit(const ops::Context& context, const std::string& unit) {
  const auto shown = context.environment.run(
      {"systemctl", "show", "--property=LoadState", "--value", "--", unit}, ops::service_timeout);
  return trim(shown.output) == "not-found";
}

bool lacks_subnet(const std::string& typed) {
  const auto address = netaddr::Address::parse(typed.substr(0, typed.find('/')));
  const auto own = netaddr::list_addresses();
  return address && own &&
         netaddr::address_in_subnet(*address, netaddr::prefix_around(*address, *own), *own) == nullptr;
}

// With the property Network, an address needs no subnet on the node.
bool names_network(const api::Command& command, const core::Tree& tree) {
  if (const auto* given =
          client::find_named(command.properties(), std::string(core::ip_address::Network.name)))
    return !trim(given->value()).empty();
  return !tree.get(core::parameters_path(command.object()), core::ip_address::Network).empty();
}

struct Absence {
  std::string_view type;  // Other resource types may give the property another meaning.
  std::string object;
};

std::optional<Absence> find_absence(const ops::Context& context, const api::Property& property) {
  const std::string& name = property.name();
  const std::string value = trim(property.value());
  if (value.empty()) return std::nullopt;
  if (name == core::systemd_unit::Unit.name && lacks_unit(context, value))
    return Absence{core::systemd_unit::type_name, fmt::format("unit '{}'", value)};
  if (name == core::ip_address::Network.name && if_nametoindex(value.c_str()) == 0)
    return Absence{core::ip_address::type_name, fmt::format("network interface '{}'", value)};
  if (name == core::ip_address::Address.name && lacks_subnet(value))
    return Absence{core::ip_address::type_name, "address in the subnet of " + value};
  return std::nullopt;
}

}  // namespace

void warn_of_absent_names(ops::Context& context, const api::Command& command) {
  for (const auto& property : command.properties()) {
    const auto absence = find_absence(context, property);
    if (!absence) continue;
    // If the resource cannot be read, the command itself reports the cause.
    const std::string path = core::resource_path(command.object());
    const auto tree =
        ops::connect(context).and_then([&](auto client) { return ops::read_database(client, path); });
    if (!tree || tree->get(path, core::resource::Type) != absence->type) continue;
    if (property.name() != core::ip_address::Address.name || !names_network(command, *tree))
      ops::print_warning(context,
                         fmt::format("This machine has no {}. Check {} before you restart the resource",
                                     absence->object, property.name()));
  }
}

}  // namespace holdfast::cli
