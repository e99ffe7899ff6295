// The caller of an operation: which service it asks, where progress and questions go, and its view of the
// host, which tests replace.
#pragma once

#include <functional>
#include <iosfwd>
#include <memory>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"
#include "config/node_config.h"
#include "pki/enroll_client.h"
#include "storage/quorum/quorum_device.h"
#include "storage/quorum/quorum_format.h"

namespace holdfast::ops {

// Part of the interface: docs/reference/cli.md.
enum ExitCode : int {
  exit_ok = 0,
  exit_failed = 1,
  exit_usage = 2,
  exit_unreachable = 3,  // no service to talk to
  exit_timeout = 4,      // it may still happen
};

struct ProgramResult {
  int exit_code = 0;   // 127: there is no such program; 128 + n: killed by signal n
  std::string output;  // stdout and stderr
};

struct Environment {
  std::function<bool()> is_root;
  std::function<std::vector<std::string>()> local_addresses;
  std::function<bool()> has_systemd;
  std::function<ProgramResult(const std::vector<std::string>& argv, Duration limit)> run;
  std::function<Result<QuorumContent>(const NodeConfig&)> inspect_quorum;
  std::function<Status(const NodeConfig&, const FormatOptions&)> format_quorum;
  std::function<Status(const NodeConfig&)> wipe_quorum;  // only when it is of config.cluster_id, and dead
  std::function<Result<pki::EnrollAnswer>(const pki::Token&, const std::string& csr, Duration)> enroll;
  std::function<int64_t()> unix_time;
};
Environment real_environment();

struct Context {
  std::string socket;
  std::string node;  // whose service is asked; empty: this one's, or another when that cannot help
  std::string answered_elsewhere;  // by this node; the user was told
  std::string config_path = default_config_path;
  std::string program = "holdfast";  // names the caller in causes
  bool json = false;
  bool yes = false;
  uint32_t wait_seconds = 60;
  std::ostream& out;
  std::ostream& err;
  std::istream& in;
  bool interactive = false;  // a person can answer questions
  Environment environment;
  bool verbose = false;  // Text output includes epochs and raw database changes.
};

// Prints "holdfast: MESSAGE" and what to do next to `err` (one JSON object with --json); returns the exit
// code.
int report(Context& context, const Error& error, int exit_code = exit_failed);
// Asks unless --yes. An exit code other than ok means: do not.
int confirm(Context& context, const std::string& question);
// For commands that scripts may run without --yes.
inline int confirm_on_terminal(Context& context, const std::string& question) {
  return context.interactive ? confirm(context, question) : exit_ok;
}

}  // namespace holdfast::ops
