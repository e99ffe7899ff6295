// Earlier releases store or send some facts only as text. Only this module may match the text of a message.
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
// Returns the only complete half of a mirror, or an empty string.
std::string only_copy_of(const std::vector<std::string>& published);

// Returns the resource of a readiness problem that does not affect the placement, or an empty string. Every
// release stores that name only in the text.
std::string released_subject(const std::string& why);
// Returns the first missed update from the cause of a gap in the history. For releases before 0.5.0.
uint64_t released_gap_start(const std::string& cause);
// True if the result of a capture says that the path cannot be checkpointed. For functional levels below 6.
bool released_capture_rejects(const std::string& problem, const std::string& path);

// Returns the text that releases 0.1 and 0.2 expect in a node's Protection value.
std::string released_protection_text(const Protection& codes);

struct Silence {
  std::string nodes;  // empty if the regroup had another cause
  int64_t ms = 0;
};
Silence released_silence(const std::string& regroup_cause);

// In plug-in ABI 1, an error is one text: "MESSAGE (HINT)". The hint is empty if the text is ambiguous.
std::pair<std::string, std::string> split_hint(const std::string& text);

}  // namespace holdfast::core
