// The disks that people name in commands. Only the machine where a name was typed knows which disk it is, so
// the service finds it for clients of its own machine, and the client before it asks another node.
#pragma once

#include "base/text/wwn.h"
#include "iscsi/block/disk_name.h"

namespace holdfast::disk {

// Like identify(), for a name that a user has just typed. A stored name must not be normalized: it could then
// match the disk of another resource.
inline Result<std::string> identify_typed(const std::string& text) {
  return normalize_disk_name(text).and_then([](const std::string& name) { return identify(name); });
}

// Calls `visit` with each property that names a disk. `Request` is the one of daemon/proto/api.proto, which
// this library does not know.
template <typename Request, typename Visit>
void visit_disks(Request* request, const Visit& visit) {
  const auto look = [&](auto* command) {
    for (auto& p : *command->mutable_properties())
      if (p.name() == "Device" && !p.value().empty()) visit(&p);
  };
  if (request->has_command()) look(request->mutable_command());
  if (request->has_apply() && !request->apply().stored())
    for (auto& command : *request->mutable_apply()->mutable_commands()) look(&command);
  if (request->has_what_if())
    for (auto& command : *request->mutable_what_if()->mutable_commands()) look(&command);
}

// Those that nobody has looked for yet.
template <typename Request, typename Visit>
void visit_named_disks(Request* request, const Visit& visit) {
  visit_disks(request, [&](auto* property) {
    if (property->disk().empty() && property->no_disk().empty()) visit(property);
  });
}

// What has a Device that is no disk, such as a file system on a volume, takes no notice of the answer.
template <typename Request>
void find_named_disks(Request* request) {
  visit_named_disks(request, [](auto* property) {
    if (auto disk = identify_typed(property->value()))
      property->set_disk(std::move(*disk));
    else
      property->set_no_disk(disk.error().message);
  });
}

}  // namespace holdfast::disk
