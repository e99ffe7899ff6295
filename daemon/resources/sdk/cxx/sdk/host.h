// The monitor's services for one instance.
#pragma once

#include <string>

#include "base/error.h"
#include "base/process/process.h"
#include "base/time/time.h"
#include "holdfast/resource.h"

namespace holdfast::sdk {

class Host {
 public:
  explicit Host(const holdfast_host* host) : h_(host) {}
  void progress(const std::string& text) const { h_->progress(h_, text.c_str()); }
  void failed(const std::string& text) const { h_->fail(h_, text.c_str()); }
  // Under the monitor of an earlier release, the next periodic check must do.
  void request_check() const {
    if (h_->size > offsetof(holdfast_host, request_check)) h_->request_check(h_);
  }
  bool can_commit() const { return h_->size > offsetof(holdfast_host, commit); }
  // During online: waits until the cluster has stored `value` as "Chosen". After an error it may still do so.
  Status commit(const std::string& value, Duration timeout) const;
  void publish(const char* name, const std::string& value) const { h_->publish(h_, name, value.c_str()); }
  // An empty value withdraws the name.
  void publish_if_set(const char* name, const std::string& value) const {
    h_->publish(h_, name, value.empty() ? nullptr : value.c_str());
  }
  void warn(const std::string& text) const { h_->log(h_, 4, text.c_str()); }
  void info(const std::string& text) const { h_->log(h_, 6, text.c_str()); }
  bool lease_valid() const { return h_->lease_remaining_ms(h_) > 0; }
  bool cancelled() const { return h_->cancelled(h_) != 0; }
  // Notes something for the sweep, before it is brought up.
  Status record(const char* kind, const std::string& key, const std::string& detail = {}) const;
  void forget(const char* kind, const std::string& key) const { h_->forget(h_, kind, key.c_str()); }
  // Also true under the monitor of an earlier release, which cannot answer.
  bool may_have_records() const {
    return h_->size <= offsetof(holdfast_host, has_records) || h_->has_records(h_) != 0;
  }
  // False when terminate came meanwhile.
  bool sleep(Duration time) const;
  // For long waits: reports progress about every second, and says no when terminate was asked for.
  KeepWaiting pending(const std::string& text) const;

 private:
  const holdfast_host* h_;
};

}  // namespace holdfast::sdk
