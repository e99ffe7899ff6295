#include "frontends/dbus/queries/agents.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/io/read_file.h"
#include "base/process/process.h"
#include "base/process/search_path.h"
#include "base/strings.h"
#include "model/database/field.h"
#include "model/properties/secret_hints.h"
#include "resources/ocf-agent/agent.h"
#include "resources/ocf-agent/parameters.h"

namespace holdfast::dbus {
namespace {

using client::Json;

constexpr Duration meta_data_timeout = Duration::seconds(10);
constexpr size_t meta_data_bytes_max = 4 << 20;

Result<ocf::MetaData> run_meta_data(const std::string& name) {
  HOLDFAST_TRY(const auto agent, ocf::Agent::find(name, ocf::ocf_root()));
  std::string text;
  ProgramOptions options;
  options.environment = {"OCF_ROOT=" + ocf::ocf_root(), "OCF_RESOURCE_PROVIDER=" + agent.provider,
                         "OCF_RESOURCE_TYPE=" + agent.type, search_path};
  options.on_output = [&](std::string_view part) {
    if (text.size() < meta_data_bytes_max) text += part;
  };
  HOLDFAST_TRY(const auto outcome, run_program({agent.path, "meta-data"}, meta_data_timeout, {}, options));
  if (outcome.exit_code != 0)
    return fail(ErrorCode::io, fmt::format("the action meta-data exited with status {}", outcome.exit_code));
  return ocf::parse_meta_data(text);
}

bool suggests_secret(const ocf::MetaData::Parameter& parameter, const std::string& value) {
  const std::string summary = " " + to_lower_ascii(parameter.summary);
  return core::suggests_secret(parameter.name, value) || core::names_a_secret(summary) ||
         std::ranges::any_of(core::Names{" key", "login", "cookie"},
                             [&](std::string_view word) { return summary.find(word) != std::string::npos; });
}

Json parameter_json(const ocf::MetaData::Parameter& parameter, bool secret) {
  return {{"name", parameter.name},         {"help", parameter.summary}, {"default", parameter.default_value},
          {"required", parameter.required}, {"secret", secret},          {"keep", Json::array()}};
}

Json stored_parameter_json(const ocf::ParameterEntry& entry, const ocf::MetaData& meta) {
  const auto declared = std::ranges::find(meta.parameters, entry.name, &ocf::MetaData::Parameter::name);
  // Without a description, the parameter may be a secret.
  Json result = declared == meta.parameters.end()
                    ? parameter_json({.name = entry.name, .summary = "Not described by the agent"}, true)
                    : parameter_json(*declared, suggests_secret(*declared, entry.value));
  result["value"] = result["secret"].get<bool>() ? std::string(core::secret_shown) : entry.value;
  for (const size_t index : entry.items) result["keep"].push_back(kept_item(index));
  return result;
}

}  // namespace

Json installed_agents() {
  const std::string root = ocf::ocf_root();
  Json names = Json::array();
  for (const auto& provider : names_in(root + "/resource.d"))
    for (const auto& type : names_in(fmt::format("{}/resource.d/{}", root, provider)))
      if (const auto agent = ocf::Agent::find(fmt::format("ocf:{}:{}", provider, type), root))
        names.push_back(agent->name());
  return names;
}

Json agent_form(const std::string& agent, const std::vector<std::string>& stored) {
  const auto answer = run_meta_data(agent);
  const auto meta = answer.value_or(ocf::MetaData{});
  const auto entries = ocf::split_parameters(stored, meta);
  Json parameters = Json::array();
  for (const auto& entry : entries) parameters.push_back(stored_parameter_json(entry, meta));
  for (const auto& parameter : meta.parameters)
    if (std::ranges::count(entries, parameter.name, &ocf::ParameterEntry::name) == 0)
      parameters.push_back(parameter_json(parameter, suggests_secret(parameter, "")));
  return {{"about", meta.summary},
          {"parameters", parameters},
          {"problem",
           answer ? "" : fmt::format("Cannot read the parameters of {}: {}", agent, answer.error().text())}};
}

std::string kept_item(size_t index) {
  return fmt::format("{} {}", core::secret_shown, index);
}

}  // namespace holdfast::dbus
