// What an OCF resource agent says about itself: the answer to "meta-data", an XML text.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::ocf {

struct MetaData {
  struct Parameter {
    std::string name;
    bool required = false;  // and it has no default
    std::string summary;
    std::string default_value;
  };
  struct Action {
    std::string name;
    int depth = 0;                     // of "monitor": how thorough
    std::optional<Duration> timeout;   // suggested, not binding
    std::optional<Duration> interval;  // of "monitor"
  };
  std::vector<Parameter> parameters;
  std::vector<Action> actions;  // those of the promoted role left out
  std::string summary;

  // The suggested time limit of an action (of this depth).
  Duration timeout(const std::string& action, Duration otherwise, int depth = 0) const;
};

// Whatever the agent wrote before and after the XML does not matter. corrupt: it is none.
Result<MetaData> parse_meta_data(const std::string& text);

// "20s", "20" (seconds), "2min", "500ms".
std::optional<Duration> parse_interval(const std::string& text);

}  // namespace holdfast::ocf
