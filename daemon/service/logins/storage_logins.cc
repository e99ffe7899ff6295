#include "service/logins/storage_logins.h"
#include "journal/journal.h"

#include <utility>

namespace holdfast {
namespace {

// By default, open-iscsi gives up after 120 s.
constexpr Duration login_timeout = Duration::seconds(150);
// A login that runs longer is reported before it has failed.
constexpr Duration login_time_usual = Duration::seconds(5);
constexpr size_t login_output_bytes_max = 4 << 20;

}  // namespace

StorageLogins::~StorageLogins() {
  *cancelled_ = true;
}

Result<ProgramOutcome> StorageLogins::run_login_program(const std::vector<std::string>& command,
                                                        const Cancelled& cancelled) {
  std::string output;  // A few iSCSI records exceed the limit of ProgramOutcome.
  const auto collect = [&](std::string_view part) {
    if (output.size() < login_output_bytes_max) output += part;
  };
  HOLDFAST_TRY(auto outcome,
               run_program(command, login_timeout, [&] { return !*cancelled; }, {.on_output = collect}));
  outcome.output = std::move(output);
  return outcome;
}

// `done` is not called after cancel() or the destructor, which also end the lifetime of `job`.
template <typename Work, typename Done>
void StorageLogins::start_if_due(Job& job, Instant now, Work work, Done done) {
  if (job.runs || now < job.due) return;
  job.runs = true;
  job.started = now;
  job.due = now + job.pauses.next();
  threads_.post([&job, work, done, loop = loop_, run = run_, cancelled = cancelled_] {
    if (*cancelled) return;
    auto result = work([&](const auto& command) { return run(command, cancelled); });
    loop.post([&job, done, cancelled, result = std::move(result)] {
      if (*cancelled) return;
      job.runs = false;
      const std::string before = std::exchange(job.failure, result ? "" : result.error().text());
      done(result, job.failure != before);
    });
  });
}

void StorageLogins::update(const std::string& absent, Instant now) {
  const bool has_begun = std::exchange(absent_, absent).empty();
  if (absent.empty()) {
    std::erase_if(attempts_, [](const auto& entry) { return !entry.second.runs; });
    for (Source& source : sources_) {
      source.logins.clear();
      if (!source.job.runs) source.job = {};
    }
    return;
  }
  if (has_begun)
    log(Priority::notice,
        fmt::format("This node has no path to {}; repeating the logins of its boot", absent));
  for (Source& source : sources_) {
    start_if_due(source.job, now, source.list, [&source](const auto& listed, bool is_new) {
      if (listed)
        source.logins = *listed;
      else if (is_new)
        log(Priority::warning,
            fmt::format("Cannot list the {} logins, retrying: {}", source.name, listed.error().text()));
    });
    for (const BootLogin& login : source.logins)
      start_if_due(
          attempts_[login.name], now, [login](const ProgramRunner& run) { return log_in(login, run); },
          [name = login.name](const Status& done, bool is_new) {
            if (!is_new) return;
            if (done) return log(Priority::notice, fmt::format("Logged in to {}", name));
            log(Priority::warning,
                fmt::format("Cannot log in to {}, retrying: {}", name, done.error().text()));
          });
  }
}

void StorageLogins::cancel() {
  *std::exchange(cancelled_, std::make_shared<std::atomic<bool>>(false)) = true;
  absent_.clear();
  attempts_.clear();
  for (Source& source : sources_) source = {source.name, source.list};
}

std::vector<std::string> StorageLogins::problems(Instant now) const {
  std::vector<std::string> out;
  const auto add = [&](const Job& job, const std::string& action) {
    const bool hangs = job.runs && now - job.started >= login_time_usual;
    if (!job.failure.empty() || hangs)
      out.push_back(fmt::format("has no path to {}, and cannot {}: {}", absent_, action,
                                job.failure.empty() ? "no answer yet" : job.failure));
  };
  if (absent_.empty()) return out;
  for (const Source& source : sources_) {
    add(source.job, fmt::format("list its {} logins", source.name));
    for (const BootLogin& login : source.logins)
      if (const auto attempt = attempts_.find(login.name); attempt != attempts_.end())
        add(attempt->second, "log in to " + login.name);
  }
  return out;
}

}  // namespace holdfast
