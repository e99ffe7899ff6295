#include "frontends/dbus/polkit.h"

#include <memory>

namespace holdfast::dbus {
namespace {

using Then = std::function<void(const Refusal*)>;

constexpr const char* action = "org.holdfast.cluster.manage";
constexpr uint64_t patience_us = 300'000'000;  // somebody looks for a password

struct Asked {
  Then then;
  bool interactive;
};

void refuse(const Then& then, std::string why, bool needs_dialogue = false) {
  const Refusal refusal{std::move(why), needs_dialogue};
  then(&refusal);
}

int on_answer(sd_bus_message* m, void* data, sd_bus_error*) {
  const std::unique_ptr<Asked> asked(static_cast<Asked*>(data));
  if (const sd_bus_error* error = sd_bus_message_get_error(m)) {
    const bool missing = sd_bus_error_has_name(error, SD_BUS_ERROR_SERVICE_UNKNOWN) ||
                         sd_bus_error_has_name(error, SD_BUS_ERROR_NAME_HAS_NO_OWNER);
    refuse(asked->then, missing ? "polkit, which could authorize other users, is not installed"
                                : fmt::format("the polkit check failed: {}",
                                              (error->message ? error->message : error->name)));
    return 0;
  }
  int allowed = 0, challenge = 0;
  if (sd_bus_message_enter_container(m, 'r', "bba{ss}") < 0 ||
      sd_bus_message_read(m, "bb", &allowed, &challenge) < 0)
    refuse(asked->then, "polkit's answer cannot be read");
  else if (allowed)
    asked->then(nullptr);
  else if (challenge && !asked->interactive)
    refuse(asked->then, "polkit would ask for a password, and the caller does not allow that", true);
  else
    refuse(asked->then, challenge ? "polkit requires a password, but no authentication agent is running"
                                  : fmt::format("polkit denies the action {}", action));
  return 0;
}

}  // namespace

void ask_polkit(sd_bus_message* call, bool may_prompt, Then then) {
  sd_bus* bus = sd_bus_message_get_bus(call);
  const bool interactive = may_prompt && sd_bus_message_get_allow_interactive_authorization(call) > 0;
  sd_bus_message* m = nullptr;
  int r = sd_bus_message_new_method_call(bus, &m, "org.freedesktop.PolicyKit1",
                                         "/org/freedesktop/PolicyKit1/Authority",
                                         "org.freedesktop.PolicyKit1.Authority", "CheckAuthorization");
  if (r >= 0)
    r = sd_bus_message_append(m, "(sa{sv})sa{ss}us", "system-bus-name", 1, "name", "s",
                              sd_bus_message_get_sender(call), action, 0, interactive ? 1 : 0, "");
  auto asked = std::make_unique<Asked>(Asked{std::move(then), interactive});
  if (r >= 0) r = sd_bus_call_async(bus, nullptr, m, on_answer, asked.get(), patience_us);
  sd_bus_message_unref(m);
  if (r >= 0)
    static_cast<void>(asked.release());  // on_answer has it
  else
    refuse(asked->then, "polkit is unreachable");
}

}  // namespace holdfast::dbus
