#include "iscsi/block/iscsi_session.h"

#include <filesystem>

#include "base/strings.h"
#include "iscsi/block/disk_name.h"

namespace holdfast::disk {

std::optional<IscsiSession> iscsi_session(const std::string& path, const std::string& sys) {
  constexpr std::string_view prefix = "session";
  std::error_code ignored;
  const auto device = std::filesystem::canonical(sys + "/block/" + base_name(path) + "/device", ignored);
  for (const std::string part : device) {
    if (!part.starts_with(prefix)) continue;
    const auto of_session = [&](const char* name) {
      const std::string value = attribute(fmt::format("{}/class/iscsi_session/{}/{}", sys, part, name));
      return value == "(null)" ? "" : value;
    };
    const auto of_connection = [&](const char* name) {
      return attribute(
          fmt::format("{}/class/iscsi_connection/connection{}:0/{}", sys, part.substr(prefix.size()), name));
    };
    return IscsiSession{
        of_session("initiatorname"),      of_session("targetname"), of_connection("persistent_address"),
        of_connection("persistent_port"), of_session("username"),   of_session("password"),
        of_session("username_in"),        of_session("password_in")};
  }
  return std::nullopt;
}

}  // namespace holdfast::disk
