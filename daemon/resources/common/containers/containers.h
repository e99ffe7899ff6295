// Containers that run on this machine, as their control groups and their engine tell.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/process/process.h"
#include "base/time/time.h"
#include "resources/common/containers/clients/request.h"

namespace holdfast::units {

struct Container {
  std::string id;
  std::string group;         // directory of its control group
  uint64_t start_ticks = 0;  // of its first process
  // What only its engine knows.
  std::string name;
  std::string image;                 // as whoever started it wrote it
  std::vector<std::string> command;  // what runs in it; Docker only
  std::vector<std::string> made_by;  // the command line that made it; Podman only
  std::string restarts;              // its restart policy: "" or "no" for none
  bool temporary = false;            // removed when it has ended
};

// Those whose control group says that they are containers of Docker or Podman, without what their engine
// knows.
std::vector<Container> running_containers();
// It has not executed its program yet. Its engine waits for that, and answers no question about it until
// then.
bool is_being_made(const std::string& group);
// By id; nothing: it has ended meanwhile, or is another engine's.
using Inspected = std::map<std::string, std::optional<Container>>;
// Asks the engine, by its own client, what it knows of them. Of whom it says nothing nobody knows yet.
Result<Inspected> inspect(const std::string& client, const std::vector<Container>& containers, Duration limit,
                          const KeepWaiting& keep_waiting);
// Tells the engine that it has ended and is to stay so, and that its name is free. Docker sees the end by
// itself, but later; Podman does not when its companion of the container was killed too. Empty: not needed.
std::vector<std::string> end_command(const std::string& client, const Container& container);
// True when it is the one that the client was asked for.
bool fits(const Container& container, const Request& request, const std::vector<std::string>& command_line);

// The id in the name of a control group: "docker-ID.scope", "libpod-ID.scope", or ID alone in a group of an
// engine that does without systemd. Empty: it is no container's.
std::string container_id(const std::string& group);
// The lines that inspect() gets from the engine.
std::vector<Container> read_inspection(const std::string& text, bool podman);

}  // namespace holdfast::units
