// Tracks the services that a resource creates with systemd-run. All functions need `looking_`.
#include <algorithm>

#include "resources/common/containers/outside.h"
#include "resources/common/containers/transient.h"

namespace holdfast::units {

void Outside::answer_unit(Asked& asked) {
  used_systemd_run_ = true;
  if (asked.request.names.empty()) {
    asked.unclear = true;
    return;
  }
  const std::string& name = asked.request.names.front();
  const auto service = find_transient_service(name);
  if (!service || service->created < asked.earliest_creation) return;
  services_[name].identity = service->identity;
  asked.answered = 1;
}

void Outside::answer_units() {
  for (auto& asked : asked_)
    if (asked.request.of == Request::Of::unit && is_open(asked)) answer_unit(asked);
  std::erase_if(services_, [](const auto& known) { return !exists(known.first, known.second); });
  for (auto& [name, service] : services_) {
    service.group = group_of_transient_service(name);
    add(service.group, {.what = name, .is_transient_service = true});
  }
}

bool Outside::exists(const std::string& name, const Service& service) {
  const auto found = find_transient_service(name);
  return found && found->identity == service.identity;
}

std::vector<pid_t> Outside::service_members() const {
  std::vector<pid_t> out;
  for (const auto& [name, service] : services_) {
    const auto members = ControlGroup::at(service.group).all_members();
    if (exists(name, service)) out.insert(out.end(), members.begin(), members.end());
  }
  return out;
}

bool Outside::is_in_service(const std::string& group) const {
  return std::ranges::any_of(services_,
                             [&](const auto& known) { return is_in_group(group, known.second.group); });
}

}  // namespace holdfast::units
