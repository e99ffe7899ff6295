// Findings: what `holdfast-monitor --test` has to say about a plug-in: one line of JSON for each check,
// written at once, so that everything is told even when the plug-in ends the process.
//   {"check": "open", "result": "passed" | "noted" | "failed" | "skipped", "text": "…"}
#pragma once

#include <functional>
#include <string>

#include "base/time/time.h"

namespace holdfast::monitor {

class Findings {
 public:
  // Lines go to a copy of standard output; what the plug-in prints goes nowhere. A call that takes longer
  // than `limit` counts as one that never returns.
  explicit Findings(Duration limit);

  // `what` calls the others; it passes when they were not called.
  void check(const char* name, const std::function<void()>& what);
  void failed(const std::string& text);  // breaks the contract
  void noted(const std::string& text);   // allowed, but worth a look
  void skipped(const std::string& text);
  bool good() const { return good_; }

  // Around each call of the plug-in, so that a crash or a hang in it has a name. `call` is a literal.
  static void enter(const char* call);
  static void leave();

 private:
  enum class Result { passed, noted, skipped, failed };
  void add(Result result, const std::string& text);
  Result result_ = Result::passed;
  std::string text_;
  bool good_ = true;
};

}  // namespace holdfast::monitor
