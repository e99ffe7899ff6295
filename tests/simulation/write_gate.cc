#include "simulation/write_gate.h"

#include <algorithm>
#include <utility>

#include "base/time/clock.h"

namespace holdfast::sim {
GrantDescriptor::GrantDescriptor(std::function<Instant()> clock)
    : clock_(std::move(clock)), grant_(std::make_shared<Grant>()) {}

GrantDescriptor::~GrantDescriptor() {
  grant_->open_until = std::min(grant_->open_until, clock_());
}

void GrantDescriptor::renew(Instant open_until, Instant close_at) {
  const Instant now = clock_();
  if (gate_state(*grant_, now) == GateState::closed) return;
  // As kmod/user/grant.cc tells the kernel.
  grant_->open_until = to_kernel(open_until, Never::later);
  grant_->close_at = std::max(grant_->open_until, to_kernel(close_at, Never::earlier));
  (void)gate_state(*grant_, now);
}

GateState gate_state(Grant& grant, Instant now) {
  if (!grant.closed && grant.has_gate && now >= grant.close_at) grant.closed = true;
  if (grant.closed) return GateState::closed;
  return now < grant.open_until ? GateState::open : GateState::held;
}

}  // namespace holdfast::sim
