#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/time/clock.h"
#include "frontends/alerts/channels/channels.h"

namespace holdfast::alerts {
namespace {

using Json = nlohmann::json;

// Alertmanager resolves an alert at its end time. A distant time keeps the alerts of a dead cluster active.
constexpr uint64_t alert_lifetime_ms = uint64_t{7} * 86'400'000, provisional_lifetime_ms = 900'000;

std::string json_time(uint64_t wall_ms) {
  return fmt::format("{}.{:03}Z", format_utc(static_cast<int64_t>(wall_ms / 1000), "%Y-%m-%dT%H:%M:%S"),
                     wall_ms % 1000);
}

std::string curl_option(const char* name, const std::string& value) {
  return fmt::format("{} = {}\n", name, quoted_value(value));
}

Status check_http_status(const std::string& output) {
  const std::string code = output.substr(output.rfind('\n') + 1);  // warnings of curl may come first
  if (code.starts_with('2')) return {};
  return fail(ErrorCode::io, fmt::format("the server answered with HTTP status {}{}", code,
                                         code.starts_with('3') ? ", and redirects are not followed" : ""));
}

Status post(const Recipient& recipient, const std::string& url, const Json& body,
            const KeepWaiting& keep_waiting) {
  const std::string text = body.dump(-1, ' ', true, Json::error_handler_t::replace);
  // The body is a file, because curl limits the length of an option.
  return with_private_file("body", text, [&](const std::string& directory) {
    std::string options = "silent\nshow-error\ngloboff\n" + curl_option("max-time", "20") +
                          curl_option("url", url) + curl_option("header", "Content-Type: application/json") +
                          curl_option("data-binary", "@" + directory + "/body") +
                          curl_option("output", "/dev/null") + curl_option("write-out", "%{http_code}");
    if (!recipient.proxy.empty())
      options += curl_option("proxy", recipient.proxy) + curl_option("noproxy", "");
    Status posted =
        run_command({{"curl", "--config", "-"}, {}, options}, keep_waiting).and_then(check_http_status);
    // Without an answer, curl prints the status 000 after its error.
    if (!posted) posted.error().message = replace_all(posted.error().message, "\n000", "");
    return posted;
  });
}

// Alertmanager identifies an alert by its labels. They are the same as in releases 0.1 and 0.2.
Json labels_of(const Alert& alert, const Origin& origin) {
  return {{"alertname", "Holdfast"},
          {"severity", name_of(alert.level)},
          {"cluster", origin.cluster},
          {"kind", alert.kind},
          {"object", alert.object}};
}

uint64_t start_of(const Alert& alert) {
  return alert.start_ms == 0 ? wall_clock_ms() : alert.start_ms;
}

// The start and the end may come from the clocks of different nodes.
uint64_t end_of(const Alert& alert) {
  return std::max(alert.end_ms, start_of(alert));
}

// Accepts the URL as a browser shows it, and the URL of the API.
std::string alertmanager_url(std::string url) {
  url.resize(std::min(url.find('#'), url.size()));
  const size_t query = std::min(url.find('?'), url.size());
  std::string base = url.substr(0, query);
  base.erase(base.find_last_not_of('/') + 1);
  constexpr const char* api = "/api/v2/alerts";
  return base + (base.ends_with(api) ? "" : api) + url.substr(query);
}

// Slack reads <…> as a link or a mention. Mattermost also reads Markdown links and bare mentions, which a
// zero-width space disables.
std::string chat_text(std::string text) {
  constexpr std::pair<const char*, const char*> escapes[] = {{"&", "&amp;"},
                                                             {"<", "&lt;"},
                                                             {">", "&gt;"},
                                                             {"](", "]\u200b("},
                                                             {"@all", "@\u200ball"},
                                                             {"@channel", "@\u200bchannel"},
                                                             {"@here", "@\u200bhere"},
                                                             {"@everyone", "@\u200beveryone"}};
  for (const auto& [from, to] : escapes) text = replace_all(std::move(text), from, to);
  return text;
}

}  // namespace

Status post_to_alertmanager(const Recipient& recipient, const std::vector<Alert>& alerts,
                            const Origin& origin, const KeepWaiting& keep_waiting) {
  // The resolution of an earlier occurrence must not end the active alert.
  std::map<std::pair<std::string, Level>, const Alert*> newest;
  for (const Alert& alert : alerts)
    if (const Alert*& known = newest[{alert.key(), alert.level}]; !known || !known->active()) known = &alert;
  Json body = Json::array();
  for (const auto& [labels, alert] : newest) {
    Json entry = {
        {"labels", labels_of(*alert, origin)},
        {"annotations", {{"summary", alert->subject}, {"description", alert->text}, {"id", alert->id}}},
        {"startsAt", json_time(start_of(*alert))}};
    const uint64_t lifetime_ms = alert->provisional ? provisional_lifetime_ms : alert_lifetime_ms;
    if (alert->lasts)
      entry["endsAt"] = json_time(alert->over ? end_of(*alert) : wall_clock_ms() + lifetime_ms);
    body.push_back(std::move(entry));
  }
  return post(recipient, alertmanager_url(recipient.to), body, keep_waiting);
}

Status post_to_webhook(const Recipient& recipient, const Alert& alert, const Origin& origin,
                       const KeepWaiting& keep_waiting) {
  Json labels = labels_of(alert, origin);
  labels["id"] = alert.id;
  const Json annotations = {{"summary", alert.subject}, {"description", alert.text}};
  const char* status = alert.over ? "resolved" : "firing";
  const Json entry = {{"status", status},
                      {"labels", labels},
                      {"annotations", annotations},
                      {"startsAt", json_time(start_of(alert))},
                      {"endsAt", alert.over ? json_time(end_of(alert)) : "0001-01-01T00:00:00Z"},
                      {"generatorURL", ""},
                      {"fingerprint", alert.id}};
  return post(recipient, recipient.to,
              {{"version", "4"},
               {"groupKey", alert.id},
               {"truncatedAlerts", 0},
               {"status", status},
               {"receiver", recipient.name},
               {"groupLabels", Json::object()},
               {"commonLabels", labels},
               {"commonAnnotations", annotations},
               {"externalURL", ""},
               {"alerts", Json::array({entry})}},
              keep_waiting);
}

Status post_to_slack(const Recipient& recipient, const Alert& alert, const KeepWaiting& keep_waiting) {
  return post(recipient, recipient.to,
              {{"text", chat_text(alert.subject + "\n" + alert.text)}, {"mrkdwn", false}}, keep_waiting);
}

}  // namespace holdfast::alerts
