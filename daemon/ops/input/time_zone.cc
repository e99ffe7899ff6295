#include "ops/input/time_zone.h"

#include "base/io/read_file.h"

namespace holdfast::ops {

std::string time_zone_rule(const std::string& name) {
  // A name never leaves the folder, and rules have no '/' before the first ','.
  const bool inside = name.find("..") == std::string::npos && name.rfind('/', 0) != 0;
  const std::string path = name.empty() ? "/etc/localtime" : "/usr/share/zoneinfo/" + name;
  const std::string text = inside ? read_file(path).value_or("") : "";
  // RFC 8536, 3.3: from version 2 on the file ends with the rule between two newlines.
  if (text.rfind("TZif", 0) != 0 || text.size() < 6 || text[4] < '2' || text.back() != '\n') return name;
  const size_t before = text.rfind('\n', text.size() - 2);
  return before == std::string::npos ? name : text.substr(before + 1, text.size() - before - 2);
}

}  // namespace holdfast::ops
