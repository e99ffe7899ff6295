// The properties of an ip-address resource, checked.
#pragma once

#include "netaddr/arp.h"
#include "netaddr/macvlan.h"
#include "sdk/context.h"

namespace holdfast::ip {

struct Settings {
  netaddr::Address address;
  unsigned prefix = 0;        // 0: that of the network around it
  std::string network;        // interface; "" = the one that has the subnet
  std::string own_interface;  // made for it, with a MAC that goes with it; "" = none
  netaddr::Mac own_mac{};
  uint32_t valid_s = 0;  // the kernel removes the address when it was not refreshed for so long
  Duration refresh_interval;
  netaddr::ProbeSettings probe;
  Duration
      await_conflict;  // how long an address that still answers is awaited before it is taken all the same
  int announce_count = 5;
  Duration announce_interval;
  Duration announce_period;  // between those that follow for ever
  bool as_source = false;
  bool fail_on_carrier_loss = true;

  static Result<Settings> read(const sdk::Context& context);
};

}  // namespace holdfast::ip
