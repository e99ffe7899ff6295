#include "frontends/cli/disk/disk_resource.h"

#include <strings.h>

#include <algorithm>

#include "model/properties/fields.h"
#include "ops/session/redact.h"
#include "ops/session/service.h"

namespace holdfast::cli {

Result<api::ResourceStatus> resource_of_disk(const std::string& socket, const std::string& device,
                                             const scsi::ProbeReport& disk) {
  HOLDFAST_TRY(auto client, client::Client::connect(socket, service_timeout, "holdfast"));
  HOLDFAST_TRY(auto status, client.status(service_timeout));
  const auto same = [&](const std::string& named) {
    if (named == device || redact(named) == redact(device)) return true;
    const auto& names = disk.capabilities.identities;
    return std::any_of(names.begin(), names.end(),
                       [&](const auto& name) { return strcasecmp(name.c_str(), named.c_str()) == 0; });
  };
  for (const auto& resource : status.resources()) {
    if (resource.type() != core::physical_disk::type_name) continue;
    for (const auto& p : resource.properties())
      if (p.name() == "Device" && same(p.value())) return resource;
    for (const auto& text : resource.published())
      if (text.starts_with("Identity=") && same(text.substr(9))) return resource;
  }
  return api::ResourceStatus();
}

}  // namespace holdfast::cli
