// Small files in which a node keeps facts about NVMe namespaces across its restarts.
#pragma once

#include <functional>
#include <string>

#include "base/error.h"

namespace holdfast::nvme {

// The defaults keep nothing, which suits a command that runs once.
struct Records {
  // Returns an empty string for a missing record.
  std::function<Result<std::string>(const std::string& name)> load = [](const auto&) {
    return std::string();
  };
  // The text is durable on return. An empty text removes the record.
  std::function<Status(const std::string& name, const std::string& text)> save = [](auto&, auto&) {
    return Status{};
  };
  // Reports an error that the caller tolerates, because a full system disk must not prevent a takeover.
  std::function<void(const std::string&)> warn = [](const auto&) {};
};

inline std::string records_dir(const std::string& state_dir) {
  return state_dir + "/nvme";
}

Records records_in(const std::string& state_dir, std::function<void(const std::string&)> warn);

}  // namespace holdfast::nvme
