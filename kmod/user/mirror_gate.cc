#include "kmod/user/mirror_gate.h"

#include <sstream>

#include "base/io/local_socket.h"
#include "base/io/read_file.h"
#include "base/strings.h"
#include "kmod/holdfast.h"
#include "kmod/user/device_mapper.h"
#include "kmod/user/maps.h"

namespace holdfast::gates {
namespace {

// is_gate_name() is true for this name.
std::string name_of(const std::string& array) {
  return "holdfast-mirror-" + array;
}

std::string block_attribute(const std::string& device, const char* name) {
  return std::string(
      trim(read_file(fmt::format("/sys/class/block/{}/{}", base_name(device), name)).value_or("")));
}

uint64_t size_of(const std::string& device) {
  return to_number<uint64_t>(block_attribute(device, "size")).value_or(0);
}

std::string table_of(const std::string& array, Duration hold_timeout) {
  return fmt::format("/dev/{} {}", array, hold_timeout.ms());
}

// Messages and status requests wait for no disk, and so need no helper process.
Status send(const std::string& array, const std::string& text) {
  const Descriptor control(open_control());
  Command message(name_of(array).c_str());
  message.message(text.c_str());
  if (const int error = message.send(control.get(), DM_TARGET_MSG); error != 0)
    return fail(ErrorCode::io, fmt::format("Cannot send '{}' to {}", text, name_of(array)), error);
  return {};
}

// Returns an empty string unless the map has this target.
std::string status_of(const std::string& map, std::string_view target) {
  const Descriptor control(open_control());
  Command status(map.c_str());
  if (map.empty() || status.send(control.get(), DM_TABLE_STATUS) != 0) return {};
  return status.target()->target_type == target ? status.parameters() : "";
}

}  // namespace

std::optional<Errors> errors_of(const std::string& device) {
  const std::string status = status_of(block_attribute(device, "dm/name"), HOLDFAST_GATE_TARGET);
  std::istringstream words(status.substr(std::min(status.find("errors"), status.size())));
  std::string label;
  Errors errors;
  if (words >> label >> errors.reads >> errors.writes >> errors.flushes) return errors;
  return std::nullopt;
}

Result<std::string> make_mirror_gate(const std::string& array, Duration hold_timeout, Duration timeout) {
  const std::string what = "creating the mirror gate of /dev/" + array, name = name_of(array);
  const std::string table = table_of(array, hold_timeout);
  const uint64_t sectors = size_of(array);
  const auto make = [&] {
    uint64_t device = 0;
    return make_map(name.c_str(), HOLDFAST_MIRROR_TARGET, sectors, table.c_str(), &device);
  };
  RETURN_IF_ERROR(outcome(run_in_helper(make, timeout, what), what));
  std::string device = find_mirror_gate(array);
  if (device.empty()) return fail(ErrorCode::io, "Cannot find the mirror gate of /dev/" + array);
  return device;
}

std::string find_mirror_gate(const std::string& array) {
  for (const auto& holder : names_in("/sys/class/block/" + array + "/holders"))
    if (block_attribute(holder, "dm/name") == name_of(array)) return "/dev/" + holder;
  return {};
}

Status set_watch(const std::string& array, const Watch& watch) {
  std::string message = "watch";
  for (const auto& [device, total] : watch)
    message += fmt::format(" {} {}", block_attribute(device, "dev"), total);
  return send(array, message);
}

bool is_mirror_gate_closed(const std::string& array) {
  const std::string state = status_of(name_of(array), HOLDFAST_MIRROR_TARGET);
  return state != "open" && state != "held";
}

Result<bool> grow_mirror_gate(const std::string& array, Duration hold_timeout, Duration timeout) {
  const std::string name = name_of(array), table = table_of(array, hold_timeout);
  const uint64_t sectors = size_of(array);
  // The reload would wait for held requests, and would open a closed gate.
  if (sectors <= size_of(find_mirror_gate(array)) || status_of(name, HOLDFAST_MIRROR_TARGET) != "open")
    return false;
  RETURN_IF_ERROR(ask_device_mapper("enlarging " + name, timeout, [&](int control) {
    return reload_map(control, name.c_str(), HOLDFAST_MIRROR_TARGET, sectors, table.c_str());
  }));
  return true;
}

Status close_mirror_gate(const std::string& array) {
  return find_mirror_gate(array).empty() ? Status() : send(array, "close");
}

Status remove_mirror_gate(const std::string& array, Duration timeout) {
  return find_mirror_gate(array).empty() ? Status() : remove_map(name_of(array), timeout);
}

}  // namespace holdfast::gates
