#include <arpa/inet.h>

#include <charconv>
#include <map>

#include "base/disk_identity.h"
#include "iscsi/scsi/lun.h"

namespace holdfast::scsi {
namespace {

constexpr std::string_view iscsi_scheme = "iscsi://";

bool is_numeric_address(const std::string& host, bool bracketed) {
  in6_addr six{};
  in_addr four{};
  if (host.find('\0') != std::string::npos) return false;  // the C library would stop reading there
  return bracketed ? inet_pton(AF_INET6, host.c_str(), &six) == 1
                   : inet_pton(AF_INET, host.c_str(), &four) == 1;
}

template <typename T>
bool read_number(std::string_view text, T& value, int base = 10) {
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base);
  return error == std::errc{} && end == text.data() + text.size();
}

// "HOST", "HOST:PORT", "[HOST]" or "[HOST]:PORT".
bool read_portal(std::string_view text, Attachment& out) {
  bool bracketed = text.starts_with('[');
  size_t host_end = bracketed ? text.find(']') : text.find(':');
  if (bracketed && host_end == std::string_view::npos) return false;
  if (!bracketed && host_end == std::string_view::npos) host_end = text.size();
  out.host = std::string(text.substr(bracketed ? 1 : 0, bracketed ? host_end - 1 : host_end));
  std::string_view rest = text.substr(bracketed ? host_end + 1 : host_end);
  if (!rest.empty() && (rest[0] != ':' || !read_number(rest.substr(1), out.port) || out.port == 0))
    return false;
  return is_numeric_address(out.host, bracketed);
}

std::unexpected<Error> malformed(const char* why) {
  return fail(
      ErrorCode::invalid_argument, fmt::format("Cannot parse the LUN address: {}", why), 0,
      "Write iscsi://[user%password@]ADDRESS:PORT/IQN/LUN with a numeric address, or /dev/disk/by-id/NAME");
}

Status read_plain_login(std::string_view login, Attachment& out) {
  const size_t percent = login.find('%');
  if (percent == std::string_view::npos || percent == 0)
    return malformed("the login is neither USER%PASSWORD nor user=USER,password=PASSWORD");
  out.user = std::string(login.substr(0, percent));
  out.password = std::string(login.substr(percent + 1));
  return {};
}

Result<std::string> decode_field(std::string_view text) {
  constexpr size_t field_bytes_max = 255;  // libiscsi silently truncates longer values
  std::string out;
  for (size_t at = 0; at < text.size(); ++at) {
    auto byte = static_cast<uint8_t>(text[at]);
    if (byte == '%') {
      const std::string_view digits = text.substr(at + 1, 2);
      if (digits.size() != 2 || !read_number(digits, byte, 16))
        return malformed("a '%' in the login is not followed by two hexadecimal digits; write '%' as %25");
      at += 2;
    }
    out += static_cast<char>(byte);
  }
  if (out.empty() || out.size() > field_bytes_max || out.find('\0') != std::string::npos)
    return malformed("each field of the login must have 1 to 255 bytes, and no zero byte");
  return out;
}

Status read_named_login(std::string_view login, Attachment& out) {
  const std::map<std::string, std::string*> fields{{"user", &out.user},
                                                   {"password", &out.password},
                                                   {"target_user", &out.target_user},
                                                   {"target_password", &out.target_password}};
  for (const std::string& item : split(std::string(login), ',')) {
    const size_t equals = item.find('=');
    const auto field = fields.find(item.substr(0, equals));
    if (equals == std::string::npos || field == fields.end() || !field->second->empty())
      return malformed(
          "the login has an unknown or repeated field. The fields are user, password, target_user and "
          "target_password; write ',' as %2C");
    HOLDFAST_TRY(*field->second, decode_field(std::string_view(item).substr(equals + 1)));
  }
  if (out.target_user.empty() != out.target_password.empty())
    return malformed("mutual CHAP needs both target_user and target_password");
  return {};
}

Result<Attachment> parse_iscsi(std::string_view url) {
  const std::string_view rest = url.substr(iscsi_scheme.size());
  Attachment out;
  out.kind = Attachment::Kind::iscsi;
  const size_t login_size = login_end(rest);
  size_t slash = rest.find('/', login_size == std::string_view::npos ? 0 : login_size);
  if (slash == std::string_view::npos) return malformed("the target name is missing");
  std::string_view authority = rest.substr(0, slash);
  // The address cannot contain '@', a password can.
  if (size_t at = authority.rfind('@'); at != std::string_view::npos) {
    const std::string_view login = authority.substr(0, at);
    RETURN_IF_ERROR(has_named_login(url) ? read_named_login(login, out) : read_plain_login(login, out));
    authority.remove_prefix(at + 1);
  }
  if (!read_portal(authority, out)) return malformed("the portal is not a numeric address with a port");
  std::string_view path = rest.substr(slash + 1);
  size_t last = path.rfind('/');
  if (last == std::string_view::npos || last == 0) return malformed("target name or LUN number is missing");
  out.target = std::string(path.substr(0, last));
  if (out.target.size() > 223)
    return malformed("the target name is longer than 223 bytes");  // RFC 7143, 4.2.7.1
  // 14 bits: what the flat addressing of SAM can name.
  if (!read_number(path.substr(last + 1), out.lun) || out.lun > 0x3fff)
    return malformed("the LUN is not 0 to 16383");
  return out;
}

}  // namespace

Result<Attachment> Attachment::parse(std::string_view text) {
  if (text.starts_with(iscsi_scheme)) return parse_iscsi(text);
  if (text.starts_with("/dev/")) {
    Attachment out;
    out.kind = Kind::block_device;
    out.device = std::string(text);
    return out;
  }
  return malformed("expected an iscsi:// address or a /dev/ path");
}

Result<std::vector<Attachment>> Attachment::parse_all(std::string_view text) {
  std::vector<Attachment> out;
  const auto portals = each_portal(text);
  for (const auto& one : portals) {
    HOLDFAST_TRY(auto attachment, parse(one));
    attachment.is_one_of_several = portals.size() > 1;
    out.push_back(std::move(attachment));
  }
  return out;
}

std::string Attachment::text() const {
  if (kind == Kind::block_device) return device;
  if (kind == Kind::none) return "(none)";
  if (kind == Kind::nvme_tcp) return fmt::format("nvme-tcp://{}/{}/{}", portal(), target, nvme.namespace_id);
  return std::string(iscsi_scheme) + portal() + "/" + target + "/" + std::to_string(lun);
}

std::string Attachment::portal() const {
  const bool six = host.find(':') != std::string::npos;
  return (six ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

std::string_view to_string(ReservationType type) {
  switch (type) {
    case ReservationType::none:
      return "none";
    case ReservationType::write_exclusive:
      return "write exclusive";
    case ReservationType::exclusive_access:
      return "exclusive access";
    case ReservationType::write_exclusive_registrants_only:
      return "write exclusive, registrants only";
    case ReservationType::exclusive_access_registrants_only:
      return "exclusive access, registrants only";
    case ReservationType::write_exclusive_all_registrants:
      return "write exclusive, all registrants";
    case ReservationType::exclusive_access_all_registrants:
      return "exclusive access, all registrants";
  }
  return "unknown";
}

}  // namespace holdfast::scsi
