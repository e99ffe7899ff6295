#include "model/properties/address_notation.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <optional>
#include <string_view>

#include "base/strings.h"
#include "model/properties/fields.h"
#include "model/properties/ip_text.h"

namespace holdfast::core {
namespace {

std::optional<uint32_t> whole_number(std::string_view text, int base) {
  uint32_t number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number, base);
  return error == std::errc() && end == text.end() ? std::optional(number) : std::nullopt;
}

// Returns 0 if the mask has a gap.
uint32_t length_of_mask(const objects::IpBytes& mask, size_t first_byte) {
  uint32_t ones = 0;
  for (size_t bit = 0; bit < (mask.size() - first_byte) * 8; ++bit) {
    if ((mask.at(first_byte + bit / 8) & (0x80U >> (bit % 8))) == 0) continue;
    if (ones++ != bit) return 0;
  }
  return ones;
}

// Accepts 24, /24, 255.255.255.0, 0xffffff00 and ffff:ffff::.
Result<uint32_t> parse_prefix(std::string_view text) {
  uint32_t length = 0;
  if (const auto mask = objects::parse_ip(text)) {
    length = length_of_mask(*mask, objects::is_ipv4(*mask) ? 12 : 0);
  } else if (text.starts_with("0x")) {
    const uint32_t bits = whole_number(text.substr(2), 16).value_or(0);
    if (std::countl_one(bits) == std::popcount(bits)) length = static_cast<uint32_t>(std::popcount(bits));
  } else {
    length = whole_number(text.substr(text.starts_with('/') ? 1 : 0), 10).value_or(0);
  }
  if (length >= 1 && length <= 128) return length;
  return fail(ErrorCode::invalid_argument,
              fmt::format("'{}' is not a prefix length or a contiguous subnet mask", text), 0,
              "Write for example 24 or 255.255.255.0");
}

// Removes the part of `text` from `mark` up to the next delimiter, and returns that part without the mark.
std::optional<std::string> take_part(std::string& text, char mark) {
  const size_t begin = text.find(mark);
  if (begin == std::string::npos) return std::nullopt;
  const size_t end = std::min(text.find_first_of("/%]", begin + 1), text.size());
  std::string part = text.substr(begin + 1, end - begin - 1);
  text.erase(begin, end - begin);
  return part;
}

// Sets the property to a value that `source` implies.
Status imply(AddressProperties& properties, std::string_view name, const std::string& value,
             const std::string& source) {
  std::string& given = properties[std::string(name)];
  if (!given.empty() && given != value)
    return fail(ErrorCode::invalid_argument, fmt::format("'{}' contradicts {}={}", source, name, given), 0,
                "Remove one of the two values");
  given = value;
  return {};
}

Status split_address(AddressProperties& properties, std::string& address) {
  std::string bare = trim(address);
  const auto prefix = take_part(bare, '/'), zone = take_part(bare, '%');
  if (bare.starts_with('[') && bare.ends_with(']')) bare = bare.substr(1, bare.size() - 2);
  const auto ip = objects::parse_ip(bare);
  if (!ip || zone == "") return {};
  const bool is_mapped = objects::is_ipv4(*ip) && bare.find(':') != std::string::npos;
  if (zone) RETURN_IF_ERROR(imply(properties, ip_address::Network.name, *zone, address));
  if (prefix) {
    HOLDFAST_TRY(uint32_t length, parse_prefix(*prefix));
    if (is_mapped && length > 96) length -= 96;
    RETURN_IF_ERROR(imply(properties, ip_address::PrefixLength.name, std::to_string(length), address));
  }
  address = is_mapped ? fmt::format("{}.{}.{}.{}", (*ip)[12], (*ip)[13], (*ip)[14], (*ip)[15]) : bare;
  return {};
}

}  // namespace

Result<AddressProperties> normalize_address(AddressProperties properties) {
  if (const auto address = properties.find(ip_address::Address.name); address != properties.end())
    RETURN_IF_ERROR(split_address(properties, address->second));
  const auto mask = properties.find(ip_address::SubnetMask.name);
  if (mask == properties.end() || mask->second.empty()) return properties;
  HOLDFAST_TRY(const uint32_t length, parse_prefix(mask->second));
  const bool is_dotted = mask->second.find('.') != std::string::npos;
  if (!is_dotted || properties.contains(ip_address::PrefixLength.name))
    RETURN_IF_ERROR(imply(properties, ip_address::PrefixLength.name, std::to_string(length),
                          "SubnetMask=" + mask->second));
  if (!is_dotted) properties.erase(mask);
  return properties;
}

}  // namespace holdfast::core
