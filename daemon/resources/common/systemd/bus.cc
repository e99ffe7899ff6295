#include "resources/common/systemd/bus.h"

#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cstdlib>
#include <cstring>
#include <thread>

#include "base/assert.h"
#include "base/time/clock.h"
#include "resources/common/systemd/unit.h"

namespace holdfast::units {
namespace {

constexpr const char* systemd = "org.freedesktop.systemd1";
constexpr const char* manager = "/org/freedesktop/systemd1";
constexpr const char* manager_interface = "org.freedesktop.systemd1.Manager";
constexpr const char* unit_interface = "org.freedesktop.systemd1.Unit";
constexpr const char* properties_interface = "org.freedesktop.DBus.Properties";
constexpr int reconnect_ms = 50;
constexpr Duration own_socket_patience = Duration::seconds(1);
constexpr Duration greeting_patience = Duration::seconds(15);  // longer than a daemon-reload

// The system bus only if `daemon`: systemd's own socket is missing for a moment while it executes itself
// anew.
sd_bus* connect_to_systemd(bool daemon) {
  sd_bus* bus = nullptr;
  if (sd_bus_new(&bus) >= 0 && sd_bus_set_address(bus, "unix:path=/run/systemd/private") >= 0 &&
      sd_bus_start(bus) >= 0)
    return bus;
  sd_bus_unref(bus);
  bus = nullptr;
  return daemon && sd_bus_open_system(&bus) >= 0 ? bus : nullptr;
}

Error from(const sd_bus_error* error) {
  static constexpr std::pair<const char*, ErrorCode> known[] = {
      {"org.freedesktop.systemd1.NoSuchUnit", ErrorCode::not_found},
      {"org.freedesktop.systemd1.UnitExists", ErrorCode::already_exists},
      {"org.freedesktop.systemd1.TransactionIsDestructive", ErrorCode::conflict},
      {"org.freedesktop.DBus.Error.AccessDenied", ErrorCode::permission},
  };
  for (const auto& [name, code] : known)
    if (strcmp(error->name, name) == 0) return {code, 0, error->message, {}};
  return {ErrorCode::io, 0, error->message != nullptr ? error->message : error->name, {}};
}

// Of commands and files, as systemd lists them: their paths, with "-" before those that may fail.
int read_paths(sd_bus_message* m, const std::string& fields, Value& value) {
  const bool commands = fields != "sb";
  int r = sd_bus_message_enter_container(m, 'a', nullptr);
  while (r >= 0 && (r = sd_bus_message_enter_container(m, 'r', fields.c_str())) > 0) {
    const char* path = nullptr;
    int optional = 0;
    r = sd_bus_message_read_basic(m, 's', &path);
    if (r >= 0 && commands) r = sd_bus_message_skip(m, "as");
    if (r >= 0) r = sd_bus_message_read_basic(m, 'b', &optional);
    if (r >= 0 && commands) r = sd_bus_message_skip(m, "ttttuii");
    if (r >= 0) r = sd_bus_message_exit_container(m);
    if (r >= 0) value.list.push_back(std::string(optional != 0 ? "-" : "") + path);
  }
  return r < 0 ? r : sd_bus_message_exit_container(m);
}

int read_variant(sd_bus_message* m, Value& value) {
  const char* contents = nullptr;
  int r = sd_bus_message_peek_type(m, nullptr, &contents);
  if (r < 0) return r;
  const std::string type = contents;
  const bool paths = type == "a(sb)" || type == "a(sasbttttuii)";
  if (!paths && type != "s" && type != "o" && type != "as" && type != "b" && type != "i" && type != "u" &&
      type != "t" && type != "(uo)")
    return sd_bus_message_skip(m, "v");
  if ((r = sd_bus_message_enter_container(m, 'v', contents)) < 0) return r;
  if (type == "s" || type == "o") {
    const char* text = nullptr;
    r = sd_bus_message_read_basic(m, type[0], &text);
    if (r > 0) value.text = text;
  } else if (type == "as") {
    char** list = nullptr;
    r = sd_bus_message_read_strv(m, &list);
    for (char** item = list; item != nullptr && *item != nullptr; ++item) {
      value.list.push_back(*item);
      free(*item);
    }
    free(list);
  } else if (paths) {
    r = read_paths(m, type.substr(2, type.size() - 3), value);
  } else if (type == "t") {
    r = sd_bus_message_read_basic(m, 't', &value.number);
  } else if (type == "(uo)") {
    uint32_t number = 0;
    r = sd_bus_message_read(m, "(uo)", &number, nullptr);
    value.number = number;
  } else {
    int32_t number = 0;
    r = sd_bus_message_read_basic(m, type[0], &number);
    value.number = number;
  }
  return r < 0 ? r : sd_bus_message_exit_container(m);
}

int read_properties(sd_bus_message* m, Properties& out) {
  int r = sd_bus_message_enter_container(m, 'a', "{sv}");
  if (r < 0) return r;
  while ((r = sd_bus_message_enter_container(m, 'e', "sv")) > 0) {
    const char* name = nullptr;
    if ((r = sd_bus_message_read_basic(m, 's', &name)) < 0) return r;
    if ((r = read_variant(m, out[name])) < 0) return r;
    if ((r = sd_bus_message_exit_container(m)) < 0) return r;
  }
  return r < 0 ? r : sd_bus_message_exit_container(m);
}

}  // namespace

struct Bus::Request {
  std::string object;
  const char* interface;
  const char* method;
  Fill fill;
  Read read;
  sd_bus_slot* slot = nullptr;  // the thread's alone; not empty = sent
  bool abandoned = false;
  std::optional<Status> result;
};

Watch::Watch(std::string object) : object_(std::move(object)), fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  HOLDFAST_ASSERT(fd_ >= 0);
}
Watch::~Watch() {
  close(fd_);
}

std::string object_of(const std::string& unit) {
  char* path = nullptr;
  HOLDFAST_ASSERT(sd_bus_path_encode("/org/freedesktop/systemd1/unit", unit.c_str(), &path) >= 0);
  std::string out = path;
  free(path);
  return out;
}

Bus& Bus::shared() {
  static Bus* bus = new Bus();  // never deleted: its thread goes on until the process ends
  return *bus;
}

Bus::Bus() : wake_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  HOLDFAST_ASSERT(wake_fd_ >= 0);
  std::thread([this] { run(); }).detach();
}

void Bus::run() {
  pthread_setname_np(pthread_self(), "systemd");
  since_ = uptime_now();
  while (true) {
    if (bus_ == nullptr) connect();
    send_requests();
    int r = 0;
    while (bus_ != nullptr && (r = sd_bus_process(bus_, nullptr)) > 0) {
    }
    bool greeted = bus_ != nullptr && r >= 0 && sd_bus_is_ready(bus_) > 0;
    if (r < 0 || (bus_ != nullptr && !greeted && uptime_now() > since_ + greeting_patience)) disconnect();
    pollfd fds[2] = {{wake_fd_, POLLIN, 0}, {-1, 0, 0}};
    int wait_ms = reconnect_ms;
    if (bus_ != nullptr) {
      fds[1] = {sd_bus_get_fd(bus_), static_cast<short>(sd_bus_get_events(bus_)), 0};
      wait_ms = greeted ? -1 : 100;
    }
    poll(fds, 2, wait_ms);
    eventfd_t count;
    eventfd_read(wake_fd_, &count);
  }
}

void Bus::connect() {
  bus_ = connect_to_systemd(uptime_now() > since_ + own_socket_patience);
  if (bus_ == nullptr) return;
  since_ = uptime_now();
  // Without a daemon in between these only say where a signal goes.
  sd_bus_match_signal_async(bus_, nullptr, systemd, manager, manager_interface, "JobRemoved", on_job_removed,
                            nullptr, this);
  std::string changes = "type='signal',sender='" + std::string(systemd) + "',path_namespace='" + manager +
                        "/unit',interface='" + properties_interface + "',member='PropertiesChanged'";
  sd_bus_add_match_async(bus_, nullptr, changes.c_str(), on_properties, nullptr, this);
  sd_bus_call_method_async(bus_, nullptr, systemd, manager, manager_interface, "Subscribe", nullptr, nullptr,
                           "");
  // What happened in between was told to nobody.
  std::vector<std::shared_ptr<Watch>> watches;
  {
    std::lock_guard lock(mutex_);
    for (const auto& weak : watches_)
      if (auto watch = weak.lock()) watches.push_back(watch);
  }
  for (const auto& watch : watches) ask_state(watch);
}

void Bus::disconnect() {
  std::lock_guard lock(mutex_);
  for (auto& request : requests_) request->slot = sd_bus_slot_unref(request->slot);
  bus_ = sd_bus_close_unref(bus_);
  since_ = uptime_now();
}

void Bus::send_requests() {
  std::lock_guard lock(mutex_);
  for (auto it = requests_.begin(); it != requests_.end();) {
    Request& request = **it;
    if (request.abandoned || request.result) {
      sd_bus_slot_unref(request.slot);
      it = requests_.erase(it);
      continue;
    }
    ++it;
    if (request.slot != nullptr || bus_ == nullptr) continue;
    sd_bus_message* m = nullptr;
    int r = sd_bus_message_new_method_call(bus_, &m, systemd, request.object.c_str(), request.interface,
                                           request.method);
    if (r >= 0 && request.fill) r = request.fill(m);
    // Its limit is the caller's: a connection that is only slow is none that failed.
    if (r >= 0) r = sd_bus_call_async(bus_, &request.slot, m, on_answer, &request, UINT64_MAX);
    sd_bus_message_unref(m);
    if (r < 0 && r != -ENOTCONN && r != -ECONNRESET && r != -EPIPE) {
      request.result = fail(ErrorCode::internal,
                            fmt::format("Cannot ask systemd for {}", std::string(request.method)), -r);
      changed_.notify_all();
    }
  }
}

int Bus::on_answer(sd_bus_message* m, void* data, sd_bus_error*) {
  auto& request = *static_cast<Request*>(data);
  Bus& bus = shared();
  std::lock_guard lock(bus.mutex_);
  if (request.abandoned) return 0;
  if (const sd_bus_error* error = sd_bus_message_get_error(m)) {
    // The connection broke, or systemd left the bus for a moment: it is asked again.
    if (sd_bus_error_has_name(error, SD_BUS_ERROR_NO_REPLY) ||
        sd_bus_error_has_name(error, SD_BUS_ERROR_DISCONNECTED)) {
      request.slot = sd_bus_slot_unref(request.slot);
      eventfd_write(bus.wake_fd_, 1);
      return 0;
    }
    request.result = fail(from(error));
  } else {
    int r = request.read ? request.read(m) : 0;
    request.result =
        r < 0 ? Status(fail(
                    ErrorCode::corrupt,
                    fmt::format("Cannot parse the answer of systemd to {}", std::string(request.method)), -r))
              : Status();
  }
  bus.changed_.notify_all();
  return 0;
}

void Bus::add(std::shared_ptr<Request> request) {
  {
    std::lock_guard lock(mutex_);
    requests_.push_back(std::move(request));
  }
  eventfd_write(wake_fd_, 1);
}

Status Bus::await(const std::vector<std::shared_ptr<Request>>& requests, Duration limit,
                  const KeepWaiting& keep_waiting) {
  const Instant until = uptime_now() + limit;
  auto answered = [&] {
    return std::all_of(requests.begin(), requests.end(), [](const auto& r) { return r->result.has_value(); });
  };
  std::unique_lock lock(mutex_);
  while (true) {
    Instant now = uptime_now();
    Duration slice = std::min(until - now, keep_waiting ? Duration::milliseconds(50) : until - now);
    if (changed_.wait_for(lock, slice, answered)) {
      for (const auto& request : requests) RETURN_IF_ERROR(*request->result);
      return {};
    }
    bool wanted = true;
    if (keep_waiting) {
      lock.unlock();
      wanted = keep_waiting();
      lock.lock();
    }
    if (wanted && uptime_now() < until) continue;
    for (const auto& request : requests) request->abandoned = true;
    eventfd_write(wake_fd_, 1);
    const std::string method = requests.front()->method;
    if (!wanted)
      return fail(ErrorCode::cancelled, fmt::format("The request {} to systemd was cancelled", method));
    return fail(ErrorCode::timeout,
                fmt::format("systemd has not answered {} within {} ms", method, limit.ms()), 0,
                "Check systemd with: systemctl is-system-running");
  }
}

Status Bus::call(const std::string& object, const char* interface, const char* method, const Fill& fill,
                 const Read& read, Duration limit) {
  auto request = std::make_shared<Request>(Request{object, interface, method, fill, read});
  add(request);
  return await({request}, limit);
}

Status Bus::manage(const char* method, const Fill& fill, Duration limit) {
  return call(manager, manager_interface, method, fill, {}, limit);
}

Status Bus::manage(const char* method, const std::string& unit, Duration limit) {
  return manage(
      method, [&](sd_bus_message* m) { return sd_bus_message_append(m, "s", unit.c_str()); }, limit);
}

Result<Properties> Bus::all_properties(const std::string& object, Duration limit) {
  Properties out;
  RETURN_IF_ERROR(call(
      object, properties_interface, "GetAll",
      [](sd_bus_message* m) { return sd_bus_message_append(m, "s", ""); },
      [&out](sd_bus_message* m) { return read_properties(m, out); }, limit));
  return out;
}

Result<Properties> Bus::properties(const std::string& object, const Names& names, Duration limit) {
  Properties out;
  std::vector<std::shared_ptr<Request>> requests;
  for (const auto& each : names) {
    requests.push_back(std::make_shared<Request>(
        Request{object, properties_interface, "Get",
                [each](sd_bus_message* m) { return sd_bus_message_append(m, "ss", each.first, each.second); },
                [&out, each](sd_bus_message* m) { return read_variant(m, out[each.second]); }}));
    add(requests.back());
  }
  RETURN_IF_ERROR(await(requests, limit));
  return out;
}

Result<std::shared_ptr<Job>> Bus::begin_job(const char* method, const std::string& unit, const char* mode,
                                            Duration limit, const KeepWaiting& keep_waiting) {
  auto job = std::make_shared<Job>();
  auto request = std::make_shared<Request>(
      Request{manager, manager_interface, method,
              [&](sd_bus_message* m) { return sd_bus_message_append(m, "ss", unit.c_str(), mode); },
              [&](sd_bus_message* m) {
                const char* object = nullptr;
                int r = sd_bus_message_read(m, "o", &object);
                if (r < 0) return r;
                // Here, before the next message is looked at: that may be the one that says it has ended.
                std::erase_if(jobs_, [](const auto& known) { return known.second.expired(); });
                const char* number = strrchr(object, '/');
                job->id = number != nullptr ? atoll(number + 1) : 0;
                jobs_[object] = job;
                return 0;
              }});
  add(request);
  RETURN_IF_ERROR(await({request}, limit, keep_waiting));
  return job;
}

std::optional<std::string> Bus::await(const std::shared_ptr<Job>& job, Duration limit) {
  std::unique_lock lock(mutex_);
  if (!changed_.wait_for(lock, limit, [&] { return !job->result.empty(); })) return std::nullopt;
  return job->result;
}

int Bus::on_job_removed(sd_bus_message* m, void* data, sd_bus_error*) {
  auto& bus = *static_cast<Bus*>(data);
  const char *object = nullptr, *unit = nullptr, *result = nullptr;
  if (sd_bus_message_read(m, "uoss", nullptr, &object, &unit, &result) < 0) return 0;
  std::lock_guard lock(bus.mutex_);
  auto it = bus.jobs_.find(object);
  if (it == bus.jobs_.end()) return 0;
  if (auto job = it->second.lock()) job->result = result;
  bus.jobs_.erase(it);
  bus.changed_.notify_all();
  return 0;
}

std::shared_ptr<Watch> Bus::watch(const std::string& unit) {
  auto watch = std::make_shared<Watch>(object_of(unit));
  {
    std::lock_guard lock(mutex_);
    std::erase_if(watches_, [](const auto& known) { return known.expired(); });
    watches_.push_back(watch);
  }
  ask_state(watch);
  return watch;
}

void Bus::ask_state(const std::shared_ptr<Watch>& watch) {
  add(std::make_shared<Request>(
      Request{watch->object_, properties_interface, "Get",
              [](sd_bus_message* m) { return sd_bus_message_append(m, "ss", unit_interface, "ActiveState"); },
              [watch](sd_bus_message* m) {
                Value state;
                int r = read_variant(m, state);
                if (r < 0 || is_up(state.text) || watch->ended_) return r;
                watch->ended_ = true;
                watch->said_.clear();
                eventfd_write(watch->fd_, 1);
                return r;
              }}));
}

void Bus::reset(const std::shared_ptr<Watch>& watch) {
  {
    const std::lock_guard lock(mutex_);
    eventfd_t count = 0;
    eventfd_read(watch->fd_, &count);
    watch->ended_ = false;
    watch->said_.clear();
  }
  ask_state(watch);
}

std::optional<Properties> Bus::end_of(const Watch& watch) {
  std::lock_guard lock(mutex_);
  return watch.ended_ ? std::optional(watch.said_) : std::nullopt;
}

// Of a service systemd tells what is special to it first, such as Result, and then its state.
int Bus::on_properties(sd_bus_message* m, void* data, sd_bus_error*) {
  auto& bus = *static_cast<Bus*>(data);
  const std::string object = sd_bus_message_get_path(m);
  std::vector<std::shared_ptr<Watch>> concerned;
  std::lock_guard lock(bus.mutex_);
  for (const auto& weak : bus.watches_)
    if (auto watch = weak.lock(); watch && watch->object_ == object && !watch->ended_)
      concerned.push_back(watch);
  Properties changed;
  if (concerned.empty() || sd_bus_message_skip(m, "s") < 0 || read_properties(m, changed) < 0) return 0;
  for (const auto& watch : concerned) {
    for (const auto& [name, value] : changed) watch->said_[name] = value;
    auto state = changed.find("ActiveState");
    if (state == changed.end() || is_up(state->second.text)) continue;
    watch->ended_ = true;
    eventfd_write(watch->fd_, 1);
  }
  return 0;
}

}  // namespace holdfast::units
