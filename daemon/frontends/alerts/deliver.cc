#include "frontends/alerts/deliver.h"

#include <algorithm>

#include "base/text/utf8.h"
#include "frontends/alerts/channels/channels.h"
#include "frontends/alerts/channels/mail.h"

namespace holdfast::alerts {
namespace {

constexpr size_t single_messages_max = 5, digest_lines_max = 200;
constexpr size_t line_bytes_max = 900;  // SMTP allows 998
constexpr size_t error_bytes_max = 400;

// An alert may quote the output of any program.
void escape_controls(Alert* alert) {
  alert->subject = in_one_line(alert->subject, line_bytes_max);
  std::string text;
  for (const std::string& line : split(alert->text, '\n')) text += in_one_line(line, line_bytes_max) + "\n";
  alert->text = std::move(text);
}

Alert digest_of(const std::vector<Alert>& alerts) {
  Alert digest = alerts.front();
  digest.subject = fmt::format("{} alerts: {}, …", alerts.size(), digest.subject);
  digest.text.clear();
  for (size_t i = 0; i < std::min(alerts.size(), digest_lines_max); ++i)
    digest.text += alerts[i].subject + "\n";
  if (alerts.size() > digest_lines_max)
    digest.text += fmt::format("and {} more\n", alerts.size() - digest_lines_max);
  digest.text += "Show the current state: holdfast cluster status\n";
  return digest;
}

// A program may print its settings when it fails.
std::string without_secrets(std::string text, const Recipient& r) {
  constexpr size_t shortest = 4;  // shorter values occur in ordinary text
  std::vector<std::string> secrets{r.uses_http() ? r.to : "", r.proxy, r.argument, r.snmp.auth_password,
                                   r.snmp.privacy_password};
  for (const std::string& entry : r.environment) secrets.push_back(entry.substr(entry.find('=') + 1));
  for (const std::string& secret : secrets)
    if (secret.size() >= shortest) text = replace_all(std::move(text), secret, "***");
  return text;
}

Status send_by_channel(const Recipient& r, const std::vector<Alert>& alerts, const Origin& origin,
                       const KeepWaiting& keep_waiting) {
  if (r.way == "alertmanager") return post_to_alertmanager(r, alerts, origin, keep_waiting);
  const Alert alert = alerts.size() == 1 ? alerts.front() : digest_of(alerts);
  if (r.way == "webhook") return post_to_webhook(r, alert, origin, keep_waiting);
  if (r.way == "slack") return post_to_slack(r, alert, keep_waiting);
  if (r.way == "snmp") return send_trap(r, alert, origin, keep_waiting);
  if (r.way == "program") return call_program(r, alert, origin, keep_waiting);
  if (r.way != "mail")
    return fail(ErrorCode::unsupported,
                fmt::format("Cannot send the alert: this release does not support the channel '{}'", r.way),
                0, "Upgrade Holdfast on this node, or remove the recipient and add it again");
  return run_command({{required_program(r), "-t", "-i"}, {}, letter(r.to, alert, origin)}, keep_waiting)
      .transform([](auto&&) {});
}

}  // namespace

Status deliver(const Recipient& recipient, const Alert& alert, const Origin& origin,
               const KeepWaiting& keep_waiting) {
  return deliver_together(recipient, {alert}, origin, keep_waiting);
}

bool takes_together(const Recipient& recipient, size_t count) {
  return recipient.way == "alertmanager" ||
         (count > single_messages_max && (recipient.way == "mail" || recipient.way == "slack"));
}

Status deliver_together(const Recipient& recipient, std::vector<Alert> alerts, const Origin& origin,
                        const KeepWaiting& keep_waiting) {
  for (Alert& alert : alerts) escape_controls(&alert);
  Status sent = send_by_channel(recipient, alerts, origin, keep_waiting);
  if (!sent)
    sent.error().message = in_one_line(without_secrets(sent.error().message, recipient), error_bytes_max);
  return sent;
}

std::string required_program(const Recipient& recipient) {
  if (recipient.uses_http()) return "curl";
  return recipient.way == "snmp" ? "snmptrap" : recipient.way == "mail" ? "/usr/sbin/sendmail" : recipient.to;
}

}  // namespace holdfast::alerts
