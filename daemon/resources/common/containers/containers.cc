#include "resources/common/containers/containers.h"

#include <algorithm>
#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>

#include "base/process/process.h"
#include "resources/common/containers/control_group.h"

namespace holdfast::units {
namespace {

constexpr size_t id_size = 64;

std::vector<std::string> words_of(const std::string& json_list) {
  const auto json = nlohmann::json::parse(json_list, nullptr, false);
  std::vector<std::string> out;
  if (!json.is_array()) return out;  // null: it has none
  for (const auto& word : json)
    if (word.is_string()) out.push_back(word.get<std::string>());
  return out;
}

// Ids may be shortened, as in "docker start 4f66ad9".
bool is_named(const Container& container, const std::string& name) {
  return name == container.name || (name.size() >= 4 && container.id.starts_with(name));
}

}  // namespace

std::string container_id(const std::string& group) {
  std::string name = group.substr(group.rfind('/') + 1);
  const bool scope = name.ends_with(".scope");
  if (scope) name.resize(name.size() - 6);
  for (const char* engine : {"docker-", "libpod-"})
    if (name.starts_with(engine)) name = name.substr(7);
  const bool id = name.size() == id_size && name.find_first_not_of("0123456789abcdef") == std::string::npos;
  return id ? name : "";
}

bool is_being_made(const std::string& group) {
  const auto members = ControlGroup::at(group).all_members();
  return std::any_of(members.begin(), members.end(), [](pid_t pid) {
    const auto process = read_process(pid);
    return process && (process->command.starts_with("runc") || process->command.starts_with("crun"));
  });
}

std::vector<Container> running_containers() {
  std::vector<Container> out;
  std::vector<std::string> open = {ControlGroup::root()};
  while (!open.empty()) {
    const ControlGroup group = ControlGroup::at(open.back());
    open.pop_back();
    const std::string id = container_id(group.path());
    if (id.empty()) {
      for (auto& path : group.below()) open.push_back(std::move(path));
    } else if (const uint64_t start = group.first_start(); start != 0) {
      out.push_back({.id = id, .group = group.path(), .start_ticks = start});
    }
  }
  return out;
}

std::vector<Container> read_inspection(const std::string& text, bool podman) {
  std::vector<Container> out;
  for (auto& line : split(text, '\n')) {
    std::stringstream fields(line);
    Container one;
    std::string command, temporary;
    std::getline(fields, one.id, '\t');
    std::getline(fields, one.name, '\t');
    std::getline(fields, one.restarts, '\t');
    std::getline(fields, temporary, '\t');
    std::getline(fields, one.image, '\t');
    std::getline(fields, command, '\t');
    if (one.id.size() != id_size || command.empty()) continue;  // a line about one that has ended
    if (one.name.starts_with("/")) one.name.erase(0, 1);
    one.temporary = temporary == "true";
    (podman ? one.made_by : one.command) = words_of(command);
    out.push_back(std::move(one));
  }
  return out;
}

Result<Inspected> inspect(const std::string& client, const std::vector<Container>& containers, Duration limit,
                          const KeepWaiting& keep_waiting) {
  const bool podman = client.ends_with("podman");
  std::vector<std::string> argv = {
      client,
      "inspect",
      "--type",
      "container",
      "--format",
      "{{.Id}}\t{{.Name}}\t{{.HostConfig.RestartPolicy.Name}}\t{{.HostConfig.AutoRemove}}\t"
      "{{.Config.Image}}\t{{json .Config." +
          std::string(podman ? "CreateCommand" : "Cmd") + "}}"};
  for (const auto& container : containers) argv.push_back(container.id);
  HOLDFAST_TRY(const auto done, run_program(argv, limit, keep_waiting));
  Inspected out;
  for (auto& told : read_inspection(done.output, podman))
    for (const auto& known : containers) {
      if (known.id != told.id) continue;
      told.group = known.group;
      told.start_ticks = known.start_ticks;
      out[told.id] = told;
    }
  for (auto& line : split(done.output, '\n'))
    for (const auto& known : containers)
      if (line.find("o such ") != std::string::npos && line.find(known.id) != std::string::npos)
        out.emplace(known.id, std::nullopt);
  if (out.empty())
    return fail(ErrorCode::io, fmt::format("Cannot inspect the container: {} inspect failed: {}", client,
                                           done.output.substr(0, 300)));
  return out;
}

std::vector<std::string> end_command(const std::string& client, const Container& container) {
  const bool podman = client.ends_with("podman");
  // Docker removes one that was killed by itself, but at leisure, and its name is taken until then.
  if (container.temporary)
    return podman ? std::vector<std::string>{client, "rm", "-f", "-t", "0", container.id}
                  : std::vector<std::string>{client, "rm", "-f", container.id};
  const bool returns = !container.restarts.empty() && container.restarts != "no";
  if (podman || returns) return {client, "stop", "-t", "0", container.id};
  return {};
}

bool fits(const Container& container, const Request& request, const std::vector<std::string>& command_line) {
  if (!request.id_file.empty()) {
    std::ifstream file(request.id_file);
    std::string id;
    if (file >> id) return id == container.id;
  }
  if (!request.names.empty())
    return std::any_of(request.names.begin(), request.names.end(),
                       [&](const std::string& name) { return is_named(container, name); });
  if (request.image.empty()) return false;
  if (!container.made_by.empty()) return container.made_by == command_line;
  return container.image == request.image &&
         (request.command.empty() || container.command == request.command);
}

}  // namespace holdfast::units
