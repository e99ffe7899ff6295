#include "base/text/wwn.h"

#include "base/disk_identity.h"
#include "base/text/pasted.h"
#include "base/text/saved_text.h"

namespace holdfast::disk {
namespace {

bool is_hexadecimal(const std::string& text) {
  return !text.empty() && text.find_first_not_of("0123456789abcdefABCDEF") == std::string::npos;
}

std::string bare_digits(const std::string& text) {
  std::string digits = to_lower_ascii(text);
  std::erase_if(digits, [](char c) { return c == ':' || c == '-'; });
  return digits.starts_with("0x") ? digits.substr(2) : digits;
}

std::string digits_of_identity(const std::string& identity) {
  return bare_digits(identity.substr(identity.find('.') + 1));
}

// `type` is the type of the designator in VPD page 0x83.
std::string identity_of_designator(char type, const std::string& digits) {
  if (!is_hexadecimal(digits)) return {};
  if (type == '3' && digits.size() == (digits.front() == '6' ? 32U : 16U)) return "naa." + digits;
  if (type == '2' && (digits.size() == 16 || digits.size() == 24 || digits.size() == 32))
    return "eui." + digits;
  return {};
}

}  // namespace

std::string parse_wwn(const std::string& text) {
  std::string name = to_lower_ascii(text);
  if (is_disk_identity(text)) return name.starts_with("t10.") ? "t10." + text.substr(4) : name;
  if (name.starts_with('/')) name = base_name(name);
  if (name.find("-part") != std::string::npos) return {};
  if (name.starts_with("wwn-0x")) return identity_of_designator('3', name.substr(6));
  for (const std::string_view prefix : {"nvme-", "scsi-", "dm-uuid-mpath-", "dm-name-", "mpath-", ""}) {
    if (!name.starts_with(prefix) || name == prefix) continue;
    std::string rest = name.substr(prefix.size());
    if (!prefix.empty() && is_disk_identity(rest)) return rest;
    if (auto identity = identity_of_designator(rest.front(), rest.substr(1)); !identity.empty())
      return identity;
  }
  // A path does not qualify, because its bare digits can be the UUID of a file system.
  const std::string digits = bare_digits(text);
  const bool has_naa_format = digits.find_first_of("2356") == 0;
  return has_naa_format ? identity_of_designator('3', digits) : "";
}

Result<std::string> normalize_disk_name(const std::string& text) {
  std::string name = trim_pasted(text);
  if (is_lun_url(name)) return text;
  const std::string prefix = to_lower_ascii(name.substr(0, 4));
  if (prefix != "naa." && prefix != "eui.") return name;
  std::string digits = bare_digits(trim_pasted(name.substr(prefix.size())));
  std::erase(digits, ' ');
  const auto refuse = [&](const std::string& cause) {
    return fail(ErrorCode::invalid_argument, fmt::format("the WWN '{}' {}", excerpt(name), cause));
  };
  if (!is_hexadecimal(digits)) return refuse("is not a hexadecimal number");
  const bool is_eui = prefix == "eui.";
  if (digits.size() != 16 && digits.size() != 32 && !(is_eui && digits.size() == 24))
    return refuse(fmt::format("has {} digits instead of {} or 32", digits.size(), is_eui ? "16, 24" : "16"));
  return prefix + digits;
}

bool has_all_digits(const std::string& text, const std::string& identity) {
  const std::string digits = bare_digits(text);
  return is_hexadecimal(digits) && digits == digits_of_identity(identity);
}

bool is_wwn_suffix(const std::string& text) {
  return is_hexadecimal(text) && parse_wwn(text).empty();
}

Result<std::string> match_disk(const std::string& text, const std::set<std::string>& identities) {
  const auto refuse = [&](ErrorCode code, const std::string& cause) {
    return fail(code, fmt::format("Cannot find disk '{}': {}", shown_device(text), cause), 0,
                "Show the WWNs and their suffixes with: holdfast disk list");
  };
  const bool is_suffix = is_wwn_suffix(text);
  if (is_suffix && text.size() < suffix_digits_min)
    return refuse(ErrorCode::invalid_argument, "a suffix of a WWN needs at least six digits");
  const std::string whole = parse_wwn(normalize_disk_name(text).value_or(text));
  std::vector<std::string> matches;
  for (const auto& identity : identities)
    if (is_suffix ? digits_of_identity(identity).ends_with(to_lower_ascii(text))
                  : same_disk(whole, identity) || has_all_digits(text, identity))
      matches.push_back(identity);
  if (matches.empty()) return refuse(ErrorCode::not_found, "no attached disk matches");
  if (matches.size() > 1) return refuse(ErrorCode::invalid_argument, "several disks match: " + join(matches));
  return matches.front();
}

std::string shortest_suffix(const std::string& identity, const std::set<std::string>& identities) {
  const std::string digits = digits_of_identity(identity);
  for (size_t length = suffix_digits_min; length < digits.size(); ++length)
    if (std::string suffix = digits.substr(digits.size() - length);
        is_wwn_suffix(suffix) && match_disk(suffix, identities).value_or("") == identity)
      return suffix;
  return {};
}

}  // namespace holdfast::disk
