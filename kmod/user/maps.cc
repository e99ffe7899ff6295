#include "kmod/user/maps.h"

#include <sys/sysmacros.h>
#include <unistd.h>

#include <fstream>

#include "base/io/read_file.h"
#include "base/time/clock.h"
#include "kmod/user/device_mapper.h"

namespace holdfast::gates {

Result<std::string> make_part(const std::string& name, const std::string& disk, uint64_t start,
                              uint64_t sectors, Duration limit) {
  const std::string what = fmt::format("mapping a partition of {}", disk);
  const std::string table = disk + " " + std::to_string(start);
  const SharedWithHelper<uint64_t> shared;
  if (!shared) return fail(ErrorCode::internal, what, errno);
  auto* device = shared.get();
  RETURN_IF_ERROR(
      outcome(run_in_helper([&] { return make_map(name.c_str(), "linear", sectors, table.c_str(), device); },
                            limit, what),
              what));
  return "/dev/dm-" + std::to_string(minor(*device));
}

Status grow_part(const std::string& name, const std::string& disk, uint64_t start, uint64_t sectors,
                 Duration limit) {
  const std::string table = disk + " " + std::to_string(start);
  return ask_device_mapper("enlarging " + name, limit, [&](int control) {
    return reload_map(control, name.c_str(), "linear", sectors, table.c_str());
  });
}

Status remove_map(const std::string& name, Duration limit) {
  const std::string what = fmt::format("removing the map {}", name);
  const Instant until = uptime_now() + limit;
  while (true) {
    auto error = run_in_helper(
        [&] {
          const int control = open_control();
          if (control < 0) return errno;
          Command remove(name.c_str());
          remove.udev();
          return remove.send(control, DM_DEV_REMOVE);
        },
        limit, what);
    if (error && *error == ENXIO) return {};
    // Whoever looks at new devices has it open for a moment.
    if (!error || *error != EBUSY || uptime_now() >= until) return outcome(error, what);
    usleep(10'000);
  }
}

Status remove_map_later(const std::string& name, Duration limit) {
  return ask_device_mapper(fmt::format("removing the map {}", name), limit, [&](int control) {
    Command remove(name.c_str());
    remove.udev();
    remove.when_unused();
    return remove.send(control, DM_DEV_REMOVE);
  });
}

std::vector<std::string> maps_below(const std::string& start, const std::string& sys) {
  std::vector<std::string> out;
  for (const auto& entry : entries_of(sys + "/block")) {
    std::ifstream file(entry / "dm/name");
    std::string name;
    if (std::getline(file, name) && name.starts_with(start)) out.push_back(name);
  }
  return out;
}

Result<bool> table_contains(const std::string& map, const char* text, Duration limit) {
  const std::string what = fmt::format("reading the table of {}", map);
  const SharedWithHelper<bool> found;
  if (!found) return fail(ErrorCode::internal, what, errno);
  RETURN_IF_ERROR(ask_device_mapper(what, limit, [&](int control) {
    Command status(map.c_str());
    status.want_table();
    const int error = status.send(control, DM_TABLE_STATUS);
    *found.get() = strstr(status.parameters(), text) != nullptr;
    return error;
  }));
  return *found.get();
}

Status send_message(const std::string& map, const std::string& text, Duration limit) {
  return ask_device_mapper(fmt::format("sending '{}' to {}", text, map), limit, [&](int control) {
    Command message(map.c_str());
    message.message(text.c_str());
    return message.send(control, DM_TARGET_MSG);
  });
}

}  // namespace holdfast::gates
