// Resource type ip-address. The address has a finite lifetime in the kernel, which a thread of this plug-in
// renews only while the node's working lease is valid: when service or monitor hang, the kernel itself
// removes the address.
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include "address_refresher.h"
#include "base/time/clock.h"
#include "base/time/lifetimes.h"
#include "netaddr/claims.h"
#include "sdk/plugin.h"
#include "settings.h"

namespace holdfast::ip {
namespace {

// RFC 5227, 2.4: DEFEND_INTERVAL. Two machines that both defended it at once would never end.
constexpr Duration defend_interval = Duration::seconds(10);

class IpAddress : public sdk::Instance, private AddressRefresher::Kept {
 public:
  static Result<std::unique_ptr<IpAddress>> open(sdk::Host host, const sdk::Context& context) {
    HOLDFAST_TRY(auto keeper, AddressRefresher::shared());
    std::unique_ptr<IpAddress> made(new IpAddress(host, std::move(keeper)));
    HOLDFAST_TRY(made->settings_, Settings::read(context));
    return made;
  }
  ~IpAddress() override {
    (void)terminate();
    keeper_->remove(this);
    close(event_fd_);
  }

  Result<std::string> online(const sdk::Context& context, int* event_fd) override {
    HOLDFAST_TRY(Settings settings, Settings::read(context));
    if (settings.prefix == 0) RETURN_IF_ERROR(find_prefix(settings));
    HOLDFAST_TRY(const netaddr::Interface interface,
                 settings.network.empty()
                     ? netaddr::find_interface_of_subnet(settings.address, settings.prefix)
                     : netaddr::find_interface(settings.network));
    if (!interface.up || (settings.fail_on_carrier_loss && !interface.carrier))
      return fail(ErrorCode::unreachable, fmt::format("network interface {}{}", interface.name,
                                                      interface.up ? " has no carrier" : " is down"));
    // The last stop or the cleanup has removed our own address, unless that address is about to expire.
    RETURN_IF_ERROR(refuse_foreign(settings, address_lifetime_default.ms() / 1000));
    std::string remark;
    if (!context.handed_over()) {
      HOLDFAST_TRY(remark, wait_until_free(interface, settings));
    }
    {
      std::lock_guard lock(mutex_);
      settings_ = settings;
      interface_ = network_ = interface;
      if (host_.cancelled()) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
      // It may have gone during the probes. From here on the keeper hears of every change.
      RETURN_IF_ERROR(check_carrier(network_, settings_));
      active_ = true;
      if (!settings.own_interface.empty()) RETURN_IF_ERROR(make_interface_locked());
      key_ = interface_.name + " " + settings_.address.to_string() + "/" + std::to_string(settings_.prefix);
      RETURN_IF_ERROR(host_.record("address", key_));
      failure_.clear();
      failure_reported_ = false;
      eventfd_t ignored;
      eventfd_read(event_fd_, &ignored);
      listen_locked();
      if (!held_) RETURN_IF_ERROR(begin_locked());
      // One that was handed over is not kept waiting for the answer of a machine that took it as well.
      refresh_at_ = {};
      kept_ = true;
      probes_left_ = context.handed_over() ? settings.probe.count : 0;
    }
    keeper_->wake(this);
    *event_fd = event_fd_;
    host_.publish("Address", settings.address.to_string());
    host_.publish("Network", settings.own_interface.empty() ? interface.name : settings.own_interface);
    return remark;
  }

  static Status preflight(const sdk::Context& context) {
    HOLDFAST_TRY(const Settings settings, Settings::read(context));
    return refuse_foreign(settings, settings.valid_s);  // the resource may have just started here
  }

  Result<sdk::Ended> offline() override { return terminate(); }

  Result<sdk::Ended> terminate() override {
    std::lock_guard lock(mutex_);
    held_ = false;
    if (!active_) return sdk::Ended{};
    active_ = kept_ = false;
    claims_.reset();
    RETURN_IF_ERROR(netaddr::delete_address(interface_.name, settings_.address, settings_.prefix));
    host_.forget("address", key_);
    if (settings_.own_interface.empty()) return sdk::Ended{};
    RETURN_IF_ERROR(netaddr::delete_macvlan(settings_.own_interface, netaddr::to_text(settings_.own_mac)));
    host_.forget("interface", own_key_);
    return sdk::Ended{};
  }

  Status looks_alive() override {
    std::lock_guard lock(mutex_);
    if (!failure_.empty()) return fail(ErrorCode::unreachable, failure_);
    return {};
  }

  Status is_alive() override {
    RETURN_IF_ERROR(recover());
    RETURN_IF_ERROR(looks_alive());
    std::unique_lock lock(mutex_);
    if (!active_ || held_) return {};
    // Then the next refresh puts it back; to list all addresses for each would take the square of their
    // number.
    if (settings_.refresh_interval <= address_refresh_max &&
        uptime_now() - refreshed_at_ < address_refresh_max * 2)
      return {};
    const netaddr::Interface interface = interface_;
    const Settings settings = settings_;
    // The keeper refreshes nothing while this thread has the lock, and a busy machine may leave this thread
    // waiting for longer than the address lives.
    lock.unlock();
    if (check_carrier(interface, settings) && is_there(interface, settings.address)) return {};
    lock.lock();
    if (!active_ || held_) return {};
    RETURN_IF_ERROR(check_carrier(interface_, settings_));
    // It has expired in a stall, or somebody has removed it: a failure only if it cannot be put back.
    Descriptor kernel;
    refresh_locked(kernel);
    return failure_.empty() ? Status{} : fail(ErrorCode::unreachable, failure_);
  }

  Status hold() override {
    std::lock_guard lock(mutex_);
    held_ = true;
    if (!active_) return {};
    return netaddr::delete_address(interface_.name, settings_.address, settings_.prefix);
  }

  Status release() override {
    std::lock_guard lock(mutex_);
    held_ = false;
    if (!active_) return {};
    RETURN_IF_ERROR(begin_locked());
    keeper_->wake(this);
    return {};
  }

 private:
  // Only in maintenance does a check follow a reported failure.
  Status recover() {
    const std::lock_guard lock(mutex_);
    if (failure_.empty() || !std::exchange(failure_reported_, true) || !active_ || held_ ||
        !host_.lease_valid())
      return {};
    RETURN_IF_ERROR(check_carrier(network_, settings_));
    RETURN_IF_ERROR(begin_locked());
    failure_.clear();
    failure_reported_ = false;
    eventfd_t count = 0;
    eventfd_read(event_fd_, &count);
    return {};
  }

  static Status find_prefix(Settings& settings) {
    int on = 0;
    if (!settings.network.empty()) {
      HOLDFAST_TRY(const auto interface, netaddr::find_interface(settings.network));
      on = interface.index;
    }
    HOLDFAST_TRY(const auto own, netaddr::list_addresses());
    settings.prefix = netaddr::prefix_around(settings.address, own, on);
    return {};
  }

  IpAddress(sdk::Host host, std::shared_ptr<AddressRefresher> keeper)
      : host_(host), keeper_(std::move(keeper)), event_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
    keeper_->add(this);
  }

  // Fails if this node has the address for longer than `own_lifetime_s`: statically, or from DHCP or SLAAC.
  static Status refuse_foreign(const Settings& settings, int64_t own_lifetime_s) {
    HOLDFAST_TRY(auto all, netaddr::list_addresses());
    for (const auto& item : all)
      if (item.address == settings.address && item.valid_s > own_lifetime_s)
        return fail(ErrorCode::already_exists,
                    fmt::format("address {} is configured on this node outside Holdfast",
                                settings.address.to_string()),
                    0,
                    fmt::format("Choose another address, or remove this one from the network configuration "
                                "and run: ip address flush to {}",
                                settings.address.to_string()));
    return {};
  }

  // Waits for an owner whose kernel still has to expire the address; then takes it and says so.
  Result<std::string> wait_until_free(const netaddr::Interface& interface, const Settings& settings) {
    Instant until = uptime_now() + settings.await_conflict;
    bool told = false;
    while (true) {
      HOLDFAST_TRY(auto owner, netaddr::arp_probe(interface, settings.address, settings.probe));
      if (host_.cancelled()) return fail(ErrorCode::cancelled, "The start was cancelled by a forced stop");
      if (!owner) return std::string();
      std::string who = fmt::format("Address {} is still in use by {}", settings.address.to_string(), *owner);
      if (uptime_now() >= until) {
        host_.warn(fmt::format(
            "{}. Adding and announcing it anyway. Remove the address from the other machine.", who));
        return fmt::format("{}. It was added and announced anyway.", who);
      }
      if (!told) host_.progress(fmt::format("{}. Waiting for that host to release it.", who));
      told = true;
      host_.sleep(Duration::milliseconds(50));
    }
  }

  void listen_locked() {
    claims_.reset();
    auto claims = netaddr::Claims::open(interface_, settings_.address, [this] { keeper_->wake(this); });
    const Status listens = claims ? keeper_->listen(this, (*claims)->fd()) : fail(claims.error());
    if (listens)
      claims_ = std::move(*claims);
    else
      host_.warn(listens.error().text() + ", ignoring");
  }

  Status make_interface_locked() {
    const std::string mac = netaddr::to_text(settings_.own_mac);
    RETURN_IF_ERROR(
        netaddr::delete_macvlan(settings_.own_interface, mac));  // of an attempt that ended half way
    own_key_ = settings_.own_interface + " " + mac;
    RETURN_IF_ERROR(host_.record("interface", own_key_));
    HOLDFAST_TRY(interface_, netaddr::make_macvlan(network_, settings_.own_interface, settings_.own_mac));
    // Others of the subnet are reached as before; a second route to them would only be in the way.
    HOLDFAST_TRY(const auto own, netaddr::list_addresses());
    if (const auto* neighbour = netaddr::address_in_subnet(settings_.address, settings_.prefix, own);
        neighbour != nullptr && neighbour->prefix <= settings_.prefix)
      settings_.prefix = settings_.address.prefix_max();
    return {};
  }

  // Its routes go with the address, so they are made whenever it was put there anew.
  Status begin_locked() {
    announcements_left_ = settings_.announce_count;
    announce_at_ = announcements_left_ > 0 ? Instant() : uptime_now() + settings_.announce_period;
    if (settings_.address.family == AF_INET)
      if (auto kept = netaddr::keep_others_of_subnet(interface_); !kept)
        host_.warn(kept.error().text() + ", ignoring");
    HOLDFAST_TRY(renewal_,
                 netaddr::Renewal::make(interface_, settings_.address, settings_.prefix, settings_.valid_s,
                                        settings_.address.family == AF_INET || settings_.as_source));
    Descriptor kernel;
    RETURN_IF_ERROR(renewal_.send(kernel));
    return has_routes() ? netaddr::prefer_as_source(network_, settings_.address) : Status{};
  }
  bool has_routes() const { return settings_.as_source && settings_.address.family == AF_INET; }

  static bool is_there(const netaddr::Interface& interface, const netaddr::Address& address) {
    const auto all = netaddr::list_addresses();
    return !all || std::any_of(all->begin(), all->end(), [&](const auto& item) {
      return item.address == address && item.interface == interface.index;
    });
  }

  static Status check_carrier(const netaddr::Interface& interface, const Settings& settings) {
    if (!settings.fail_on_carrier_loss) return {};
    auto now = netaddr::find_interface(interface.name);
    if (!now) return fail(now.error());
    if (now->up && now->carrier) return {};
    return fail(ErrorCode::unreachable, fmt::format("Network interface {}{}", interface.name,
                                                    now->up ? " lost its carrier." : " was taken down."));
  }

  // Refreshes, announces, defends, watches the carrier.
  std::optional<Instant> keep(AddressRefresher::News news, Descriptor& kernel) override {
    const std::unique_lock lock(mutex_, std::try_to_lock);
    if (!lock) return std::nullopt;
    if (!kept_) return Instant::infinite();
    const Instant now = uptime_now();
    routes_changed_ = routes_changed_ || news.routes;
    if (news.links) {
      watch_locked();
      follow_mac_locked();
    }
    if (news.claims && claims_) claims_->receive();
    if (claims_) defend_locked(claims_->next());
    if (now >= refresh_at_) {
      // At the same moments as all others.
      refresh_at_ = Instant{(now.ns / settings_.refresh_interval.ns + 1) * settings_.refresh_interval.ns};
      refresh_locked(kernel);
    }
    if (now >= announce_at_) {
      if (announcements_left_ == 0) follow_mac_locked();
      announce_locked();
      announce_at_ =
          now + (announcements_left_ > 0 ? settings_.announce_interval : settings_.announce_period);
    }
    if (probes_left_ > 0 && now >= probe_at_) {
      --probes_left_;
      probe_at_ = now + settings_.probe.interval;
      if (auto asked = claims_ && !held_ ? claims_->probe() : Status(); !asked)
        host_.warn(asked.error().text() + ", ignoring");
    }
    return std::min({refresh_at_, announce_at_, probes_left_ > 0 ? probe_at_ : Instant::infinite()});
  }

  // A bond may get another MAC with another port (fail_over_mac=active), and neighbours have to hear of it.
  void follow_mac_locked() {
    const auto now = netaddr::find_interface(interface_.name);
    if (!now || now->mac == interface_.mac) return;
    interface_.mac = now->mac;
    announcements_left_ = std::max(settings_.announce_count, 1);
    announce_at_ = {};
    listen_locked();  // it tells others by their MAC
  }

  void announce_locked() {
    if (announcements_left_ > 0) --announcements_left_;
    if (held_) return;
    if (auto done = claims_ ? claims_->announce() : netaddr::announce(interface_, settings_.address); !done)
      host_.warn(done.error().text() + ", ignoring");
  }

  // Another machine says that it has the address: neighbours are told at once that it is here.
  void defend_locked(const std::optional<std::string>& who) {
    if (!who || held_) return;
    const Instant now = uptime_now();
    if (now - defended_at_ < defend_interval) return;
    defended_at_ = now;
    host_.warn(fmt::format(
        "Address {} is also claimed by {}. Announcing it again. Remove the address from that machine.",
        settings_.address.to_string(), *who));
    announcements_left_ = std::max(announcements_left_, 1);
    announce_locked();
  }

  void refresh_locked(Descriptor& kernel) {
    if (held_ || !host_.lease_valid()) return;
    // Routes of its own go with an address that somebody removes, as a restart of networkd does.
    const bool anew = settings_.as_source && !is_there(interface_, settings_.address);
    Status done = anew ? begin_locked() : renewal_.send(kernel);
    if (done && std::exchange(routes_changed_, false) && has_routes())
      done = netaddr::prefer_as_source(network_, settings_.address);
    if (done && !settings_.own_interface.empty()) done = netaddr::admit_packets(interface_.name);
    if (done)
      refreshed_at_ = uptime_now();
    else
      fail_locked(done.error().text());
    // This thread may have been stopped between the check and the call.
    if (!host_.lease_valid())
      (void)netaddr::delete_address(interface_.name, settings_.address, settings_.prefix);
  }

  void watch_locked() {
    if (auto fine = check_carrier(interface_, settings_); !fine) fail_locked(fine.error().text());
  }

  void fail_locked(const std::string& why) {
    if (!failure_.empty()) return;
    failure_ = why;
    eventfd_write(event_fd_, 1);
  }

  sdk::Host host_;
  const std::shared_ptr<AddressRefresher> keeper_;
  const int event_fd_;  // the monitor's: failed

  std::mutex mutex_;  // guards what follows
  Settings settings_;
  netaddr::Interface interface_;  // has the address
  netaddr::Interface network_;    // the same, or what its own interface lies on
  std::string key_, own_key_;     // in the sweep file
  bool active_ = false;           // something of it may be there
  bool kept_ = false;             // all of it is
  bool held_ = false;
  bool routes_changed_ = false;
  netaddr::Renewal renewal_;
  std::unique_ptr<netaddr::Claims> claims_;
  int announcements_left_ = 0, probes_left_ = 0;
  Instant refresh_at_, refreshed_at_, announce_at_, probe_at_, defended_at_;
  std::string failure_;
  bool failure_reported_ = false;
};

}  // namespace
}  // namespace holdfast::ip

HOLDFAST_PLUGIN(holdfast::ip::IpAddress, "ip-address", "Provides a virtual IP address", HOLDFAST_UNGUARDED)
