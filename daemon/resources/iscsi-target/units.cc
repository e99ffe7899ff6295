#include "units.h"

#include <algorithm>
#include <cctype>
#include <set>

#include "base/stable_id.h"

namespace holdfast::lio {
namespace {

constexpr unsigned units_max = 256;
constexpr size_t name_max = 223;  // RFC 7143, 4.2.7.1

bool is_name(const std::string& text) {
  return text.size() <= name_max &&
         (text.starts_with("iqn.") || text.starts_with("eui.") || text.starts_with("naa.")) &&
         std::all_of(text.begin(), text.end(), [](unsigned char c) {
           return islower(c) != 0 || isdigit(c) != 0 || c == '-' || c == '.' || c == ':';
         });
}

bool is_plain_path(const std::string& text) {
  return text.starts_with("/") && std::none_of(text.begin(), text.end(), [](unsigned char c) {
           return isspace(c) != 0 || iscntrl(c) != 0 || c == '*' || c == '?' || c == '[' || c == '=' ||
                  c == ',';
         });
}

}  // namespace

std::string portal(const std::string& address, int64_t port) {
  const bool v6 = address.find(':') != std::string::npos;
  return (v6 ? "[" + address + "]" : address) + ":" + std::to_string(port);
}

Result<std::vector<LogicalUnit>> parse_units(const std::vector<std::string>& texts,
                                             const std::string& target) {
  std::vector<LogicalUnit> out;
  std::set<unsigned> numbers;
  for (const auto& text : texts) {
    const size_t equals = text.find('=');
    const std::string digits = text.substr(0, equals);
    const bool is_number =
        !digits.empty() && digits.size() <= 3 &&
        std::all_of(digits.begin(), digits.end(), [](unsigned char c) { return isdigit(c) != 0; });
    if (equals == std::string::npos || !is_number || std::stoul(digits) >= units_max)
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot use LogicalUnits: '{}' is not NUMBER=DEVICE", text), 0,
                  "Write for example 0=/dev/shop/data");
    const auto number = static_cast<unsigned>(std::stoul(digits));
    if (!numbers.insert(number).second)
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot use LogicalUnits: unit {} is listed twice", number));
    out.push_back({number, text.substr(equals + 1), stable_id(target + "/" + std::to_string(number))});
  }
  return out;
}

Status check_words(const Target& target) {
  if (!is_name(target.name))
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot use Target '{}': this is not a valid iSCSI name", target.name), 0,
                "Use lower case, for example iqn.2026-12.com.example:shop");
  for (const auto& unit : target.units)
    if (!is_plain_path(unit.device))
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot use LogicalUnits: '{}' is not a device path", unit.device));
  for (const auto& initiator : target.initiators)
    if (!is_name(initiator) && target.initiators != std::vector<std::string>{"*"})
      return fail(
          ErrorCode::invalid_argument,
          fmt::format("Cannot use Initiators: '{}' is not a valid initiator name", initiator), 0,
          "Use the names from /etc/iscsi/initiatorname.iscsi of the clients, or a single * to allow all");
  return {};
}

}  // namespace holdfast::lio
