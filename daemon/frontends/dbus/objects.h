// Objects: the cluster on the bus. Answers for properties, and tells what changes.
#pragma once

#include <systemd/sd-bus.h>

#include <list>
#include <string>
#include <vector>

#include "frontends/dbus/calls.h"
#include "frontends/dbus/feed.h"
#include "frontends/dbus/model.h"

namespace holdfast::dbus {

// Belongs to the thread of the bus.
class Objects {
 public:
  // Registers all interfaces. `calls` lives longer.
  Objects(sd_bus* bus, Calls& calls);

  // Signals what is different: PropertiesChanged, InterfacesAdded, InterfacesRemoved, then Event for each
  // event, whose reader so finds the new state. < 0: the bus takes no more, or is gone.
  int update(const News& news);

  Calls& calls() { return calls_; }

 private:
  void add(const char* kind, const Object& example, const std::vector<sd_bus_vtable>& methods);
  int tell(const api::Event& event);
  static int find(sd_bus*, const char* path, const char* interface, void* self, void** found,
                  sd_bus_error* error);
  static int get(sd_bus*, const char* path, const char*, const char* property, sd_bus_message* reply,
                 void* self, sd_bus_error*);
  static int enumerate(sd_bus*, const char* prefix, void* self, char*** nodes, sd_bus_error*);

  sd_bus* bus_;
  Calls& calls_;
  Model model_;
  Error away_{ErrorCode::unreachable, 0, "holdfast-dbus has not connected to holdfastd yet", {}};
  bool is_away_ = true;
  std::list<std::vector<sd_bus_vtable>> tables_;  // sd-bus does not copy them
};

}  // namespace holdfast::dbus
