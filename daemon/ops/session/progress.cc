#include "ops/session/progress.h"

#include <ostream>

#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "holdfast/elsewhere.h"
#include "ops/session/service.h"

namespace holdfast::ops {
namespace {

constexpr Duration progress_interval = Duration::seconds(3);
constexpr Duration probe_timeout = Duration::seconds(2);
// A probe shows that holdfastd works, but not that it works on this request.
constexpr Duration step_time_max = Duration::seconds(600);

}  // namespace

Progress::Progress(Context& context, client::Client& client, std::string step)
    : context_(context),
      client_(client),
      step_(std::move(step)),
      began_(uptime_now()),
      step_began_(began_),
      shown_(began_) {
  client_.while_waiting([this] {
    if (uptime_now() >= step_began_ + step_time_max || !service_answers()) return false;
    show();
    return true;
  });
}

Progress::~Progress() {
  client_.while_waiting({});
}

void Progress::next(std::string step) {
  step_ = std::move(step);
  step_began_ = uptime_now();
  show();
}

void Progress::show() {
  const Instant now = uptime_now();
  if (context_.json || now < shown_ + progress_interval) return;
  shown_ = now;
  context_.err << fmt::format("holdfast: {} ({} s so far)\n", in_one_line(step_), (now - began_).ms() / 1000)
               << std::flush;
}

// A read of the database passes through the same threads as the large request.
bool Progress::service_answers() const {
  std::string ignored;
  auto probe = client_.node().empty()
                   ? client::Client::connect(socket_here(context_), probe_timeout, context_.program)
                   : client::connect_anywhere({context_.config_path, client_.node()}, probe_timeout,
                                              context_.program, &ignored);
  return probe && probe->read_tree("cluster", probe_timeout, 1);
}

}  // namespace holdfast::ops
