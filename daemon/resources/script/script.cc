// Resource type script: an init script, or any executable with the verbs start, stop and status.
// docs/reference/resource-types.md has its properties.
#include <unistd.h>

#include "base/process/search_path.h"
#include "exit_status.h"
#include "resources/common/process/command_line.h"
#include "resources/common/process/service.h"
#include "sdk/preflight.h"

namespace holdfast::script {
namespace {

class Script : public program::Service {
 public:
  static Result<std::unique_ptr<Script>> open(sdk::Host host, const sdk::Context& context) {
    std::unique_ptr<Script> made(new Script(host));
    RETURN_IF_ERROR(made->plan(context).transform([](auto&&) {}));
    return made;
  }

  static Status preflight(const sdk::Context& context) { return sdk::installed(context, path_from(context)); }
  static Status review(const sdk::Context& context) {
    return sdk::present_on_owner(context, path_from(context), X_OK);
  }

 protected:
  Result<program::Plan> plan(const sdk::Context& context) override {
    RETURN_IF_ERROR(context.required("Script").transform([](auto&&) {}));
    const std::string path = path_from(context);
    if (!path.starts_with("/"))
      return fail(
          ErrorCode::invalid_argument,
          fmt::format("Cannot use Script '{}': expected an absolute path or a name in /etc/init.d", path));
    if (access(path.c_str(), X_OK) != 0)
      return fail(ErrorCode::not_found, fmt::format("there is no executable {} on this node", path), errno,
                  "Install the script on every possible owner");
    std::vector<std::string> arguments;
    if (const std::string line = context.text("Arguments"); !line.empty()) {
      HOLDFAST_TRY(arguments, program::split_command_line(line));
    }

    program::Plan plan;
    plan.what = path;
    auto call = [&](const char* verb_name, const char* verb, const char* limit_name,
                    int64_t limit_ms) -> Result<program::Call> {
      program::Call out;
      out.argv = {path, context.text(verb_name, verb)};
      out.argv.insert(out.argv.end(), arguments.begin(), arguments.end());
      // Otherwise scripts hand the work to systemd, whose processes are not this resource's.
      out.environment = {"SYSTEMCTL_SKIP_REDIRECT=1", search_path};
      for (const auto& entry : context.list("Environment")) out.environment.push_back(entry);
      HOLDFAST_TRY(out.limit, context.milliseconds(limit_name, limit_ms, 1, 86400000));
      return out;
    };
    HOLDFAST_TRY(plan.start, call("StartVerb", "start", "StartTimeout", 60000));
    HOLDFAST_TRY(plan.stop, call("StopVerb", "stop", "StopTimeout", 60000));
    HOLDFAST_TRY(plan.probe, call("StatusVerb", "status", "StatusTimeout", 20000));
    plan.checks = {plan.probe};
    plan.judge = [path, start = plan.start.argv[1], stop = plan.stop.argv[1], status = plan.probe.argv[1]](
                     program::Verb verb, const program::ActionEnd& end) {
      const bool stopping = verb == program::Verb::stop, asking = verb == program::Verb::check;
      return judge(path, stopping ? stop : asking ? status : start, asking, stopping, end);
    };
    HOLDFAST_TRY(plan.on_lapse, program::parse_on_lapse(context.text("OnLeaseLapse", "auto")));
    plan.control_group = context.text("ControlGroup", "auto");
    HOLDFAST_TRY(const bool requires_process, context.boolean("RequireProcess", false));
    plan.on_no_process = requires_process ? program::OnNoProcess::fail : program::OnNoProcess::warn;
    return plan;
  }

 private:
  explicit Script(sdk::Host host) : Service(host) {}

  static std::string path_from(const sdk::Context& context) {
    const std::string given = context.text("Script");
    return given.find('/') == std::string::npos ? "/etc/init.d/" + given : given;
  }
};

}  // namespace
}  // namespace holdfast::script

HOLDFAST_PLUGIN(holdfast::script::Script, "script", "Runs a script with start, stop and status",
                HOLDFAST_UNGUARDED)
