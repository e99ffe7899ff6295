#include "frontends/alerts/state/alert.h"

#include <algorithm>
#include <iterator>

#include "base/text/utf8.h"

namespace holdfast::alerts {
namespace {

constexpr const char* level_names[] = {"info", "warning", "error"};

}  // namespace

const char* name_of(Level level) {
  return level_names[static_cast<size_t>(level)];
}

Result<Level> level_named(const std::string& name) {
  const auto found = std::find(std::begin(level_names), std::end(level_names), name);
  if (found != std::end(level_names)) return static_cast<Level>(found - std::begin(level_names));
  return fail(ErrorCode::invalid_argument, fmt::format("Invalid alert level '{}'", in_one_line(name)), 0,
              "Use info, warning or error");
}

std::string Alert::message_id() const {
  if (!over) return id;
  if (kind == "warning") return id + "/over";
  return id.substr(0, id.rfind('/')) + (kind == "node" ? "/up" : "/online");
}

}  // namespace holdfast::alerts
