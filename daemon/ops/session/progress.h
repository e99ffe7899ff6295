// Keeps the user informed during a long operation, and keeps its requests from timing out.
#pragma once

#include <string>

#include "holdfast/client.h"
#include "ops/session/context.h"

namespace holdfast::ops {

// While this object lives, a request on `client` outlasts its timeout if holdfastd still answers other
// requests. Prints the current step to stderr every few seconds, except with --json. `client` must not move
// meanwhile.
class Progress {
 public:
  // `step` reads like "Applying 20 changes".
  Progress(Context& context, client::Client& client, std::string step);
  ~Progress();
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  void next(std::string step);

 private:
  void show();
  bool service_answers() const;

  Context& context_;
  client::Client& client_;
  std::string step_;
  const Instant began_;
  Instant step_began_, shown_;
};

}  // namespace holdfast::ops
