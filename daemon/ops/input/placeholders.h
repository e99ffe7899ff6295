// Replaces the placeholders of a template, such as {MountPoint}, with values.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "base/error.h"

namespace holdfast::ops {

class Placeholders {
 public:
  using Values = std::map<std::string, std::string>;

  // `file` is for messages. With `force`, a value outside quotes can become several arguments of a command.
  Placeholders(Values values, std::string file, bool force);

  // Returns `text` with its placeholders replaced. Braces around anything except a name are kept. If `property`
  // holds a command line, each value stays within its argument, or is refused.
  Result<std::string> fill(const std::string& text, std::string_view property = {});

 private:
  // `quote` is the quote that is open at the placeholder, or 0.
  Result<std::string> as_argument(const std::string& name, char quote, std::string_view property) const;

  const Values values_;
  const std::string file_;
  const bool force_;
  size_t inserted_bytes_ = 0;
};

}  // namespace holdfast::ops
