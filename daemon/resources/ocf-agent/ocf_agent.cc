// Resource type ocf-agent: any OCF resource agent that is installed on the node, unmodified.
// docs/reference/resource-types.md has its properties.
#include <sys/stat.h>

#include <algorithm>

#include "agent.h"
#include "base/pacemaker_agents.h"
#include "base/process/search_path.h"
#include "meta_data.h"
#include "parameters.h"
#include "resources/common/process/service.h"
#include "return_codes.h"

namespace holdfast::ocf {
namespace {

constexpr Duration meta_data_limit = Duration::seconds(30);
constexpr Duration action_limit = Duration::seconds(20);  // where neither property nor meta-data say
constexpr Duration deep_interval = Duration::seconds(60);
constexpr size_t meta_data_max = 4 << 20;
constexpr const char* scratch = "/run/resource-agents";  // HA_RSCTMP
// These only handle what lies on the disks that they depend on, whose reservations guard it.
constexpr const char* storage_agents[] = {"Filesystem", "LVM-activate", "LVM"};

Result<MetaData> ask_meta_data(const Agent& agent, const std::vector<std::string>& environment,
                               const KeepWaiting& keep_waiting) {
  std::string text;
  {
    HOLDFAST_TRY(auto output, program::Output::make(
                                  [&](const std::string& line) {
                                    if (text.size() < meta_data_max) text += line + "\n";
                                  },
                                  meta_data_max));
    const std::string what = "meta-data of " + agent.name();
    HOLDFAST_TRY(auto end,
                 program::run_action({{agent.path, "meta-data"}, environment, "/", "", program::fresh_mark()},
                                     *output, meta_data_limit, what, {.keep_waiting = keep_waiting}));
    RETURN_IF_ERROR(judge(agent.name(), "meta-data", end));
  }
  auto parsed = parse_meta_data(text);
  if (!parsed)
    return fail(parsed.error().code, fmt::format("Cannot use {}: {}", agent.name(), parsed.error().text()));
  return parsed;
}

std::optional<PacemakerNeed> need_of(const sdk::Context& context) {
  return pacemaker_need(context.text("Agent"), context.list("Parameters"));
}

Status refuse_pacemaker_agent(const sdk::Context& context) {
  const auto need = need_of(context);
  return need && !need->starts ? fail(ErrorCode::unsupported, need->problem, 0, need->hint) : Status();
}

class OcfAgent : public program::Service {
 public:
  static Result<std::unique_ptr<OcfAgent>> open(sdk::Host host, const sdk::Context& context) {
    std::unique_ptr<OcfAgent> made(new OcfAgent(host));
    RETURN_IF_ERROR(made->plan(context));
    return made;
  }

  Result<std::string> online(const sdk::Context& context, int* event_fd) override {
    HOLDFAST_TRY(auto text, Service::online(context, event_fd));
    // For those that lie on it in turn.
    if (guarded_) host_.publish("Guarded", "1");
    if (const auto need = need_of(context))
      host_.publish("Warning", fmt::format("{} ({})", need->problem, need->hint));
    return remarks_.empty() ? text : fmt::format("{} Warning: {}", text, remarks_);
  }

  static Status preflight(const sdk::Context& context) {
    HOLDFAST_TRY(const std::string name, context.required("Agent"));
    RETURN_IF_ERROR(refuse_pacemaker_agent(context));
    return Agent::find(name, ocf_root()).transform([](auto&&) {});
  }

 protected:
  Result<program::Plan> plan(const sdk::Context& context) override {
    HOLDFAST_TRY(std::string name, context.required("Agent"));
    RETURN_IF_ERROR(refuse_pacemaker_agent(context));
    HOLDFAST_TRY(agent_, Agent::find(name, ocf_root()));
    if (mkdir(scratch, 01755) == 0 && chmod(scratch, 01755) != 0)  // holdfastd has the umask 077
      return fail(ErrorCode::io, fmt::format("Cannot set the permissions of {}", scratch), errno);
    const auto common = environment(context);
    RETURN_IF_ERROR(refresh_meta_data(common));
    HOLDFAST_TRY(auto parameters, read_parameters(context.list("Parameters"), meta_));
    given_ = common;
    for (const auto& [key, value] : parameters) given_.push_back("OCF_RESKEY_" + key + "=" + value);

    program::Plan plan;
    plan.what = agent_.name();
    HOLDFAST_TRY(plan.start, call(context, "start", "StartTimeout"));
    HOLDFAST_TRY(plan.stop, call(context, "stop", "StopTimeout"));
    HOLDFAST_TRY(plan.probe, call(context, "monitor", "MonitorTimeout"));
    RETURN_IF_ERROR(add_checks(context, plan));
    plan.judge = [name = agent_.name()](program::Verb verb, const program::ActionEnd& end) {
      static constexpr const char* actions[] = {"start", "stop", "monitor"};
      return judge(name, actions[static_cast<int>(verb)], end);
    };
    HOLDFAST_TRY(plan.on_lapse, program::parse_on_lapse(context.text("OnLeaseLapse", "auto")));
    const bool storage = is_in(agent_.type, storage_agents);
    const bool on_guarded =
        context.provided("Device", "physical-disk") || context.provided("StackedDevice") ||
        context.provided("VolumeGroup", "volume-group") || context.provided("Guarded").has_value();
    if (plan.on_lapse == program::OnLapse::automatic && storage && on_guarded)
      plan.on_lapse = program::OnLapse::keep;
    guarded_ = plan.on_lapse == program::OnLapse::keep;
    plan.control_group = context.text("ControlGroup", "auto");
    if (validated_ != given_) {
      HOLDFAST_TRY(remarks_, validate(plan));
      if (const auto undeclared = undeclared_warning(parameters, meta_); !undeclared.empty())
        append_item(remarks_, ". ", undeclared);
      if (!remarks_.empty()) host_.warn(remarks_);
      validated_ = given_;
    }
    return plan;
  }

 private:
  explicit OcfAgent(sdk::Host host) : Service(host) {}

  std::vector<std::string> environment(const sdk::Context& context) const {
    return {"OCF_ROOT=" + ocf_root(),
            "OCF_RA_VERSION_MAJOR=1",
            "OCF_RA_VERSION_MINOR=1",
            "OCF_RESOURCE_INSTANCE=" + program::file_name(context.resource()),
            "OCF_RESOURCE_PROVIDER=" + agent_.provider,
            "OCF_RESOURCE_TYPE=" + agent_.type,
            "OCF_RESKEY_CRM_meta_on_node=" + context.node_name(),
            "OCF_RESKEY_CRM_meta_on_node_uuid=" + context.node_name(),
            std::string("HA_RSCTMP=") + scratch,
            "HA_DATEFMT= ",  // the journal knows the time
            "HA_LOGFACILITY=none",
            search_path};
  }

  // Read again when the agent is another one, or was updated.
  Status refresh_meta_data(const std::vector<std::string>& environment) {
    struct stat now {};
    if (stat(agent_.path.c_str(), &now) != 0)
      return fail(ErrorCode::io, fmt::format("Cannot access {}", agent_.path), errno);
    const std::string version =
        agent_.path + " " + std::to_string(now.st_ino) + " " + std::to_string(now.st_mtim.tv_sec);
    if (version == meta_version_) return {};
    HOLDFAST_TRY(meta_, ask_meta_data(agent_, environment, [this] { return !host_.cancelled(); }));
    meta_version_ = version;
    validated_.clear();
    return {};
  }

  Result<program::Call> call(const sdk::Context& context, const std::string& action, const char* property,
                             Duration interval = {}, int depth = 0) {
    program::Call out;
    out.argv = {agent_.path, action};
    out.environment = given_;
    out.environment.push_back("OCF_RESKEY_CRM_meta_name=" + action);
    out.environment.push_back("OCF_RESKEY_CRM_meta_interval=" + std::to_string(interval.ms()));
    out.environment.push_back("OCF_CHECK_LEVEL=" + std::to_string(depth));
    const Duration suggested = meta_.timeout(action, meta_.timeout(action, action_limit), depth);
    HOLDFAST_TRY(out.limit, context.milliseconds(property, suggested.ms(), 1, 86400000));
    out.limit_name = "OCF_RESKEY_CRM_meta_timeout";
    out.every = interval;
    return out;
  }

  // The ordinary one, and the deeper ones that were asked for.
  Status add_checks(const sdk::Context& context, program::Plan& plan) {
    HOLDFAST_TRY(const int64_t level, context.number("CheckLevel", 0, 0, 1000));
    std::vector<MetaData::Action> monitors;
    for (const auto& action : meta_.actions)
      if (action.name == "monitor" && action.depth <= level) monitors.push_back(action);
    std::sort(monitors.begin(), monitors.end(), [](auto& a, auto& b) { return a.depth < b.depth; });
    if (monitors.empty() || monitors.front().depth != 0) monitors.insert(monitors.begin(), {"monitor"});
    // Most agents that have deeper checks list only depth 0.
    const bool is_unlisted = level > 0 && monitors.back().depth == 0;
    if (is_unlisted) monitors.push_back({"monitor", static_cast<int>(level), {}, monitors.front().interval});
    for (const auto& monitor : monitors) {
      Duration interval = monitor.interval.value_or(deep_interval);
      if (interval.ns <= 0) interval = deep_interval;
      HOLDFAST_TRY(auto made, call(context, "monitor", "MonitorTimeout", interval, monitor.depth));
      plan.checks.push_back(std::move(made));
    }
    plan.checks.back().optional = is_unlisted;
    return {};
  }

  // Returns the complaint of validate-all, or an empty string. Pacemaker does not run that action before a
  // start, so many agents demand more there than they need.
  Result<std::string> validate(const program::Plan& plan) {
    HOLDFAST_TRY(auto output, program::Output::make({}));
    const std::string what = "validate-all of " + agent_.name();
    // Agents suggest 5 s, which a node that starts many groups at once does not always keep.
    const Duration limit = std::max(meta_.timeout("validate-all", action_limit), action_limit);
    auto end = program::run_action(
        {{agent_.path, "validate-all"}, plan.probe.environment, "/", "", program::fresh_mark()}, *output,
        limit, what, {.keep_waiting = host_.pending("Validating the parameters of " + agent_.name() + ".")});
    if (!end && end.error().code != ErrorCode::timeout) return fail(end.error());
    const Status judged = end ? judge(agent_.name(), "validate-all", *end) : fail(end.error());
    return judged || (end && end->status == 3) ? "" : judged.error().text();
  }

  // Of the worker lane only.
  Agent agent_;
  MetaData meta_;
  std::string meta_version_;
  std::vector<std::string> given_;
  std::vector<std::string> validated_;  // the environment that `remarks_` is about
  std::string remarks_;
  bool guarded_ = false;
};

}  // namespace
}  // namespace holdfast::ocf

HOLDFAST_PLUGIN(holdfast::ocf::OcfAgent, "ocf-agent", "Runs an OCF resource agent", HOLDFAST_UNGUARDED)
