#include "ops/pacemaker/report.h"

#include <array>
#include <utility>

#include "base/text/utf8.h"

namespace holdfast::pacemaker {

std::string_view to_string(Outcome outcome) {
  constexpr auto names = std::to_array<std::string_view>({"taken", "changed", "dropped", "refused"});
  return names.at(static_cast<size_t>(outcome));
}

Report::Entry::Entry(std::string id, std::string kind, Audience audience)
    : id_(std::move(id)), kind_(std::move(kind)), audience_(audience) {}

void Report::Entry::add(const std::string& reason, std::vector<std::string>* list) {
  // A reason may quote a cut name.
  if (!refused_ && known_reasons_.insert(reason).second) list->push_back(to_utf8(reason));
}

void Report::Entry::take(const std::string& reason) {
  add(reason, &taken_);
}

void Report::Entry::differ(const std::string& reason) {
  add(reason, &differences_);
}

void Report::Entry::lose(const std::string& reason) {
  add("Lost: " + reason, &differences_);
  lossy_ = true;
}

void Report::Entry::drop(const std::string& reason) {
  taken_.clear();
  differences_ = {to_utf8(reason)};
  lossy_ = false;
}

void Report::Entry::refuse(const std::string& reason) {
  drop(reason);
  lossy_ = refused_ = true;
}

ReportItem Report::Entry::item() const {
  ReportItem item{id_, kind_, Outcome::taken, lossy_, false, taken_};
  item.reasons.insert(item.reasons.end(), differences_.begin(), differences_.end());
  if (!differences_.empty()) item.outcome = Outcome::changed;
  if (taken_.empty()) item.outcome = refused_ ? Outcome::refused : Outcome::dropped;
  if (item.reasons.empty()) item.reasons.emplace_back("Has no effect on the imported resources.");
  return item;
}

Report::Entry& Report::add(const std::string& id, const std::string& kind, Audience audience) {
  const auto [entry, is_new] = entries_.try_emplace(id, id, kind, audience);
  if (is_new) order_.push_back(&entry->second);
  return entry->second;
}

Report::Entry* Report::find(const std::string& id) {
  const auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : &found->second;
}

}  // namespace holdfast::pacemaker
