#include "service/monitors/pool/leftovers.h"

#include <algorithm>
#include <utility>

namespace holdfast {
namespace {

// `stop` of an agent may need long, and nobody waits for a sweep after the first.
constexpr Duration patience_min = Duration::seconds(5), patience_max = Duration::seconds(60);

bool same(const core::Left& a, const core::Left& b) {
  return a.resource == b.resource && a.what == b.what;
}

}  // namespace

Leftovers::Leftovers(MonitorHost& host, FailedStopsByDirectory left, std::function<void()> changed)
    : host_(host), left_(std::move(left)), changed_(std::move(changed)), patience_(patience_min) {
  sweep_later();
}

void Leftovers::add(const std::string& folder, std::vector<core::Left> left) {
  left_[folder] = std::move(left);
  pause_.start_over();
  sweep_later();
}

std::vector<core::Left> Leftovers::all() const {
  std::vector<core::Left> out;
  for (const auto& [folder, left] : left_) out.insert(out.end(), left.begin(), left.end());
  return out;
}

void Leftovers::sweep_later() {
  if (!left_.empty() && !sweep_) next_ = host_.after(pause_.next(), [this] { sweep(); });
}

void Leftovers::sweep() {
  patience_ = std::min(patience_ * 2, patience_max);
  std::vector<std::string> folders;
  for (const auto& [folder, left] : left_) folders.push_back(folder);
  sweep_ = host_.sweep(folders, patience_, [this, folders](const Result<FailedStopsByDirectory>& left) {
    const Pending ended = std::exchange(sweep_, nullptr);
    // A sweep that fails as such has ended nothing.
    if (left) swept(folders, *left);
    sweep_later();
  });
}

void Leftovers::swept(const std::vector<std::string>& folders, const FailedStopsByDirectory& left) {
  bool changed = false;
  for (const auto& folder : folders) {
    auto& before = left_.at(folder);
    if (auto now = left.find(folder); now != left.end()) {
      changed =
          changed || !std::equal(before.begin(), before.end(), now->second.begin(), now->second.end(), same);
      before = now->second;
      continue;
    }
    changed = true;
    left_.erase(folder);
    host_.forget(folder);
  }
  if (changed) changed_();
}

}  // namespace holdfast
