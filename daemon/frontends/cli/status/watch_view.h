// Renders `holdfast watch` as lines of text. It does not access the terminal.
#pragma once

#include <ctime>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "base/time/time.h"
#include "model/health/health.h"

namespace holdfast::cli {

struct WatchLine {
  enum class Look { plain, head, good, busy, bad, chosen };
  std::string text;
  Look look = Look::plain;
};

class WatchView {
 public:
  // Stores the next status, and logs its differences from the previous status.
  void take(api::Status status, Instant now, time_t clock);
  // Reports that holdfastd does not answer. The last status stays visible.
  void lose(const std::string& why) { trouble_ = why; }
  // Moves the selection down by this number of groups.
  void choose(int by);
  std::string chosen() const;
  // Returns true while a running timer is shown.
  bool busy() const;
  const api::Status& status() const { return status_; }

  std::vector<WatchLine> lines(size_t width, size_t height, Instant now) const;

 private:
  void tell(time_t clock, const std::string& text);
  WatchLine group_line(const api::GroupStatus& group, size_t width, Instant now) const;
  std::string step_of(const api::GroupStatus& group, Instant now) const;

  api::Status status_;
  core::Health health_;  // without notes
  std::string trouble_;
  std::map<std::string, std::pair<std::string, Instant>>
      since_;                     // The state of each resource and its start time.
  std::deque<std::string> news_;  // newest first
  size_t chosen_ = 0;
};

}  // namespace holdfast::cli
