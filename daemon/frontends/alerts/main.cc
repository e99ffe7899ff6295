// holdfast-alert [--socket PATH] runs on every node. All instances watch the cluster, and the instance on the
// quorum owner sends the alerts that are not yet recorded as sent. A repeated alert has the same id.
#include <signal.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <set>

#include <CLI/CLI.hpp>

#include "base/text/utf8.h"
#include "base/time/clock.h"
#include "frontends/alerts/aggregator.h"
#include "frontends/alerts/alert_store.h"
#include "frontends/alerts/deliver.h"
#include "holdfast/client.h"

namespace holdfast::alerts {
namespace {

constexpr Duration answer_limit = Duration::seconds(5);
// Events say when to look; this is for what passes without one, and for what is under way.
constexpr Duration poll_interval = Duration::seconds(30), quick_poll_interval = Duration::milliseconds(500);
constexpr Duration event_limit = Duration::milliseconds(200);
// Delay between an event and the next status while the duration of a failover is measured.
constexpr Duration outage_resolution = Duration::milliseconds(100);
// A storm: then the rest becomes one message.
constexpr size_t single_max = 5;
// How long an unsent alert is kept, and the delay between attempts.
constexpr Duration kept = Duration::seconds(600), try_again = Duration::seconds(15);

struct Pending {
  Alert alert;
  Instant since;
  std::set<std::string> told;  // recipients, by this process
};

// A recipient of a failure alert also gets the recovery alert.
bool concerns(const Recipient& recipient, const Alert& alert) {
  return alert.level >= recipient.level || (alert.over && alert.kind != "warning");
}

Alert sum_of(const std::vector<Pending*>& all) {
  Alert out = all.front()->alert;
  out.subject = fmt::format("{} alerts: {}, …", all.size(), out.subject);
  out.text.clear();
  for (const Pending* one : all) {
    out.level = std::max(out.level, one->alert.level);
    out.text += one->alert.subject + "\n";
  }
  return out;
}

class AlertSender {
 public:
  explicit AlertSender(std::string socket) : socket_(std::move(socket)) {}

  // Until the service is gone.
  void watch(const std::atomic<bool>& stop) {
    auto events = client::Client::connect(socket_, answer_limit, "holdfast-alert");
    auto client = client::Client::connect(socket_, answer_limit, "holdfast-alert");
    if (!events || !client || !events->subscribe_to_changes(answer_limit))
      return sleep_for(quick_poll_interval);
    for (Instant next = uptime_now(); !stop;) {
      const auto event =
          events->next_event(std::clamp(next - uptime_now(), Duration::milliseconds(1), event_limit));
      if (!event && event.error().code != ErrorCode::timeout) return;
      if (event)
        next = std::min(next, uptime_now() + (aggregator_.unfinished() || event->kind() == "NODE_REMOVED"
                                                  ? outage_resolution
                                                  : quick_poll_interval));
      if (uptime_now() < next) continue;
      if (!look(*client)) return;
      next = uptime_now() +
             (aggregator_.unfinished() || !pending_.empty() ? quick_poll_interval : poll_interval);
    }
  }

 private:
  bool look(client::Client& client) {
    const auto status = client.overview(answer_limit);
    if (!status) return false;
    if (status->phase() != "member") return true;
    const Instant now = uptime_now();
    for (auto& alert : aggregator_.look(*status, now)) pending_.push_back({std::move(alert), now});
    std::erase_if(pending_, [&](const Pending& one) { return now - one.since > kept; });
    if (pending_.empty()) return true;
    auto book = read_alert_store(client);
    if (!book) return false;
    std::erase_if(pending_, [&](const Pending& one) { return is_in(one.alert.id, book->told); });
    if (status->quorum().owner() == status->node_id() && !pending_.empty()) tell(client, *book, *status, now);
    return true;
  }

  // Retries failed recipients until the alert expires. The other recipients get the alert once.
  void tell(client::Client& client, const AlertStore& book, const api::Status& status, Instant now) {
    if (now < next_try_) return;
    const Origin origin{status.cluster_name(), status.node_name()};
    for (const auto& recipient : book.recipients) {
      std::vector<Pending*> wanted;
      for (auto& one : pending_)
        if (concerns(recipient, one.alert) && !one.told.contains(recipient.name)) wanted.push_back(&one);
      if (wanted.size() > single_max) {
        if (tell_one(recipient, sum_of(wanted), origin))
          for (Pending* one : wanted) one->told.insert(recipient.name);
      } else {
        for (Pending* one : wanted)
          if (tell_one(recipient, one->alert, origin)) one->told.insert(recipient.name);
      }
    }
    const auto done = [&](const Pending& one) {
      return std::all_of(book.recipients.begin(), book.recipients.end(), [&](const Recipient& r) {
        return one.told.contains(r.name) || !concerns(r, one.alert);
      });
    };
    std::vector<std::string> ids;
    for (const auto& one : pending_)
      if (done(one)) ids.push_back(one.alert.id);
    if (!ids.empty() && record_sent(client, book, ids)) std::erase_if(pending_, done);
    if (!pending_.empty()) next_try_ = uptime_now() + try_again;
  }

  static bool tell_one(const Recipient& recipient, const Alert& alert, const Origin& origin) {
    const auto told = deliver(recipient, alert, origin);
    if (!told)
      fprintf(stderr, "<4>Cannot notify '%s' of \"%s\": %s\n", recipient.name.c_str(),
              in_one_line(alert.subject).c_str(), told.error().text().c_str());
    return told.has_value();
  }

  const std::string socket_;
  Aggregator aggregator_;
  std::vector<Pending> pending_;
  Instant next_try_;
};

std::atomic<bool> stop = false;

}  // namespace
}  // namespace holdfast::alerts

int main(int argc, char** argv) {
  std::string socket = holdfast::client::default_socket();
  CLI::App app("Send alerts about the cluster");
  app.add_option("--socket", socket, "Socket of holdfastd")->capture_default_str();
  CLI11_PARSE(app, argc, argv);
  struct sigaction end {};
  end.sa_handler = [](int) { holdfast::alerts::stop = true; };
  sigaction(SIGTERM, &end, nullptr);
  sigaction(SIGINT, &end, nullptr);
  signal(SIGPIPE, SIG_IGN);
  holdfast::alerts::AlertSender alert_sender(socket);
  while (!holdfast::alerts::stop) alert_sender.watch(holdfast::alerts::stop);
  return 0;
}
