// What a client of Docker, Podman, libvirt or systemd asks these to start, as its command line says. Whatever
// it is runs outside of the control group of the client. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::units {

struct Request {
  enum class Of { container, machine, unit };
  Of of = Of::container;
  // Of containers and machines, or the name that a unit will have. Empty: it gets one that nobody knows yet.
  std::vector<std::string> names;
  std::string id_file;               // where the id of the container will stand; may be empty
  std::string image;                 // of a new container
  std::vector<std::string> command;  // what is to run in it; empty: what its image says
  std::string description;           // of a machine: the file that has its name
  std::string advice;                // how to ask so that it can be told from what others start

  bool operator==(const Request&) const = default;
};

// Nothing: it starts nothing that would run elsewhere.
std::optional<Request> read_request(const std::vector<std::string>& argv);

// A program whose command line read_request() understands.
bool is_client(std::string_view command);

}  // namespace holdfast::units
