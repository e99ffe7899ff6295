#include "kmod/user/gate.h"

#include <sys/sysmacros.h>

#include <cctype>

#include "kmod/holdfast.h"
#include "kmod/user/device_mapper.h"
#include "kmod/user/maps.h"

namespace holdfast::gates {
namespace {

constexpr const char* prefix = "holdfast-";
constexpr const char* part_mark = "-part";

std::string gate_table(const std::string& disk, uint64_t token, uint64_t generation) {
  return fmt::format("{} 0 {:016x} {}", disk.c_str(), token, generation);
}

}  // namespace

Result<Gate> make_gate(const std::string& name, const std::string& disk, uint64_t token, uint64_t generation,
                       Duration limit) {
  const std::string what = fmt::format("creating the write gate of {}", disk);
  const std::string parameters = gate_table(disk, token, generation);
  const SharedWithHelper<uint64_t> shared;
  if (!shared) return fail(ErrorCode::internal, what, errno);
  auto* device = shared.get();
  auto made =
      outcome(run_in_helper(
                  [&] {
                    const uint64_t sectors = sectors_of(disk.c_str());
                    if (sectors == 0) return errno;
                    return make_map(name.c_str(), HOLDFAST_GATE_TARGET, sectors, parameters.c_str(), device);
                  },
                  limit, what),
              what);
  if (!made) return fail(made.error());
  return Gate{name, "/dev/dm-" + std::to_string(minor(*device))};
}

Status grow_gate(const std::string& name, const std::string& disk, uint64_t token, uint64_t generation,
                 Duration limit) {
  const std::string parameters = gate_table(disk, token, generation);
  return ask_device_mapper(fmt::format("enlarging the write gate {}", name), limit, [&](int control) {
    const uint64_t sectors = sectors_of(disk.c_str());
    if (sectors == 0) return errno;
    return reload_map(control, name.c_str(), HOLDFAST_GATE_TARGET, sectors, parameters.c_str());
  });
}

Status drain_gate(const std::string& name, Duration limit) {
  const std::string text = "drain " + std::to_string(limit.ms());
  return ask_device_mapper(fmt::format("waiting for the writes of {}", name),
                           limit + Duration::milliseconds(500), [&](int control) {
                             Command drain(name.c_str());
                             drain.message(text.c_str());
                             return drain.send(control, DM_TARGET_MSG);
                           });
}

Status close_gate(const std::string& name, Duration limit) {
  remove_parts_later(name, limit);
  return ask_device_mapper(fmt::format("closing the write gate {}", name), limit, [&](int control) {
    Command close(name.c_str()), remove(name.c_str());
    close.message("close");
    if (const int error = close.send(control, DM_TARGET_MSG); error != 0) return error;
    remove.udev();
    remove.when_unused();
    return remove.send(control, DM_DEV_REMOVE);
  });
}

Status disconnect_gate(const std::string& name, Duration limit) {
  RETURN_IF_ERROR(send_message(name, "close", limit));
  RETURN_IF_ERROR(drain_gate(name, limit));
  remove_parts_later(name, limit);
  // The gate does not count SG_IO commands, but device mapper waits for them before it changes the table.
  RETURN_IF_ERROR(
      ask_device_mapper(fmt::format("disconnecting the write gate {}", name), limit, [&](int control) {
        Command status(name.c_str());
        if (const int error = status.send(control, DM_TABLE_STATUS); error != 0) return error;
        return reload_map(control, name.c_str(), "error", status.target()->length, "");
      }));
  return remove_map_later(name, limit);
}

Status remove_gate(const std::string& name, Duration limit) {
  RETURN_IF_ERROR(remove_parts(name, limit));
  return remove_map(name, limit);
}

std::string gate_name(const std::string& disk_identity, uint64_t generation, uint64_t token) {
  const std::string end = fmt::format("-{}-{:04x}", generation, static_cast<unsigned>(token & 0xffff));
  std::string name = prefix;
  for (char c : disk_identity.substr(0, 64))
    name += isalnum(static_cast<unsigned char>(c)) != 0 || c == '.' ? c : '_';
  return name + end;
}

Status remove_parts(const std::string& name, Duration limit) {
  for (const auto& part : maps_below(part_name(name, 0))) RETURN_IF_ERROR(remove_map(part, limit));
  return {};
}

void remove_parts_later(const std::string& name, Duration limit) {
  for (const auto& part : maps_below(part_name(name, 0))) (void)remove_map_later(part, limit);
}

std::string part_name(const std::string& gate, int number) {
  return gate + part_mark + (number == 0 ? "" : std::to_string(number));
}

bool is_part_name(const std::string& name) {
  return is_gate_name(name) && name.find(part_mark) != std::string::npos;
}

bool is_gate_name(const std::string& name) {
  return name.starts_with(prefix);
}

}  // namespace holdfast::gates
