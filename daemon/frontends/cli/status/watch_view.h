// WatchView: what `holdfast watch` shows, as lines of text. Pure: the terminal is watch.cc's.
#pragma once

#include <ctime>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "base/time/time.h"
#include "proto/api.pb.h"

namespace holdfast::cli {

struct WatchLine {
  enum class Look { plain, head, good, busy, bad, chosen };
  std::string text;
  Look look = Look::plain;
};

class WatchView {
 public:
  // The next status. What differs from the one before is news.
  void take(api::Status status, Instant now, time_t clock);
  // The service does not answer; what was known stays.
  void lose(const std::string& why) { trouble_ = why; }
  // By so many groups further down.
  void choose(int by);
  std::string chosen() const;
  // Something is under way, whose seconds are counted.
  bool busy() const;
  const api::Status& status() const { return status_; }

  std::vector<WatchLine> lines(size_t width, size_t height, Instant now) const;

 private:
  void tell(time_t clock, const std::string& text);
  WatchLine group_line(const api::GroupStatus& group, size_t width, Instant now) const;
  std::string step_of(const api::GroupStatus& group, Instant now) const;

  api::Status status_;
  std::string trouble_;
  std::map<std::string, std::pair<std::string, Instant>> since_;  // state of each resource, and from when on
  std::deque<std::string> news_;                                  // newest first
  size_t chosen_ = 0;
};

}  // namespace holdfast::cli
