// May somebody change the cluster who is neither root nor in holdfast-admin? polkit knows, and may ask for a
// password.
#pragma once

#include <systemd/sd-bus.h>

#include <functional>
#include <string>

namespace holdfast::dbus {

struct Refusal {
  std::string why;
  bool needs_dialogue = false;  // it could ask for a password, and the caller did not allow that
};

// Asks about the sender of `call`, without blocking. `then` gets null when polkit allows it; it is called
// once, from the loop of the bus, or before this returns when nothing could be sent.
void ask_polkit(sd_bus_message* call, bool may_prompt, std::function<void(const Refusal*)> then);

}  // namespace holdfast::dbus
