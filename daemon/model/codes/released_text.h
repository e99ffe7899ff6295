// Releases 0.1 and 0.2 report some facts only as text. Only this module may match the text of a message.
#pragma once
#include <string>
#include <utility>
#include <vector>
#include "model/codes/codes.h"

namespace holdfast::core {

// These return the codes in a message. If its sender knows no codes, they derive them from its text.
std::vector<api::Warning> warnings_of(const api::Status& status);
std::string owner_cause_of(const api::GroupStatus& group);
Protection protection_of(const api::NodeStatus& node);
bool is_evicted(const api::Status& status);

// Returns the text that these releases expect in a node's Protection value.
std::string released_protection_text(const Protection& codes);

struct Silence {
  std::string nodes;  // empty if the regroup had another cause
  int64_t ms = 0;
};
Silence released_silence(const std::string& regroup_cause);

// In plug-in ABI 1, an error is one text: "MESSAGE (HINT)". The hint is empty if the text is ambiguous.
std::pair<std::string, std::string> split_hint(const std::string& text);

}  // namespace holdfast::core
