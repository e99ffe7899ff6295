// Runs the steps of a template on the nodes. packaging/templates/steps/common.sh defines the steps, their
// arguments and their reports.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "ops/input/template.h"
#include "ops/session/remote.h"

namespace holdfast::cli::prepare {

// The service of a group that a template has created.
struct Service {
  std::string group, unit, mount_point, address;
  std::string resource, address_resource;  // They run the unit and the address.
  std::vector<std::string> nodes;          // The possible owners, with this node first.
  uint64_t disk_bytes = 0;                 // 0 if unknown.
  std::string data_directory_command;
  bool is_online = false;
};

// The values that a step has reported, by name.
using StepReport = std::map<std::string, std::string>;

bool has_steps(const ops::Template& source);
// True if the steps let the subnet of Clients= log in.
bool admits_clients(const ops::Template& source);

class Steps {
 public:
  // `context`, `remote` and `service` must outlive this object.
  Steps(const ops::Context& context, const ops::Remote& remote, const Service& service, std::string clients)
      : context_(context), remote_(remote), service_(service), clients_(std::move(clients)) {}

  // Selects the installed template that supports the unit. Call it before run().
  Status load();
  Result<StepReport> run(const std::string& node, const std::string& step,
                         const std::string& argument = {}) const;
  // Runs a step on the nodes in their order, and stops at the first error.
  Result<std::vector<StepReport>> run_everywhere(const std::string& step,
                                                 const std::string& argument = {}) const;

 private:
  const ops::Context& context_;
  const ops::Remote& remote_;
  const Service& service_;
  std::string clients_;
  std::string script_;  // Sent to each node, so that nodes of different releases run the same steps.
};

}  // namespace holdfast::cli::prepare
