#include "frontends/cli/common/configuration_file.h"

#include <map>
#include <nlohmann/json.hpp>

#include "base/text/saved_text.h"
#include "config/toml.h"
#include "config/toml_text.h"
#include "frontends/cli/common/json_lines.h"
#include "frontends/cli/common/time_zone.h"

namespace holdfast::cli {
namespace {

using core::Scope;
using core::Settings;

std::string toml_value(const tree::Value& value) {
  if (value.has_number()) return std::to_string(value.number());
  if (value.has_list())
    return toml_text::quoted(
        std::vector<std::string>(value.list().items().begin(), value.list().items().end()));
  return toml_text::quoted(core::display(value));
}

void add_table(const std::string& head, const Settings& settings, std::string* out) {
  *out += (out->empty() ? "[" : "\n[") + head + "]\n";
  for (const auto& [name, value] : settings) *out += toml_text::key(name) + " = " + toml_value(value) + "\n";
}

Json settings_json(const Settings& settings) {
  Json out = Json::object();
  for (const auto& [name, value] : settings) out[name] = value_json(value);
  return out;
}

Json from_toml(const toml::node& node, const std::string& path, Lines* lines) {
  (*lines)[path] = node.source().begin.line;
  if (const auto* table = node.as_table()) {
    Json out = Json::object();
    for (const auto& [name, value] : *table) {
      const std::string key(name.str());
      out[key] = from_toml(value, path.empty() ? key : path + "." + key, lines);
    }
    return out;
  }
  if (const auto* array = node.as_array()) {
    Json out = Json::array();
    for (const auto& item : *array) out.push_back(from_toml(item, path, lines));
    return out;
  }
  if (const auto* text = node.as_string()) return text->get();
  if (const auto* number = node.as_integer()) return number->get();
  if (const auto* flag = node.as_boolean()) return flag->get();
  return nullptr;  // dates and fractions: no property is one
}

Result<Json> parse(const std::string& text, const std::string& file, Lines* lines) {
  const size_t first = text.find_first_not_of(" \t\r\n");
  if (first != std::string::npos && text[first] == '{') {
    HOLDFAST_TRY(auto json, parse_json<Json>(text, file, lines));
    if (json.is_discarded()) return fail(json_trouble(text, file));
    return json;
  }
  auto parsed = toml::parse(text);
  if (!parsed)
    return fail(toml_trouble(text, file, parsed.error().source().begin.line,
                             std::string(parsed.error().description())));
  return from_toml(parsed.table(), "", lines);
}

Result<core::PropertyInput> input_from(const Json& value) {
  core::PropertyInput out;
  if (value.is_string()) {
    out.text = value.get<std::string>();
  } else if (value.is_number_unsigned() || (value.is_number_integer() && value.get<int64_t>() >= 0)) {
    out.text = std::to_string(value.get<uint64_t>());
  } else if (value.is_boolean()) {
    out.text = value.get<bool>() ? "1" : "0";
  } else if (value.is_array()) {
    out.is_list = true;
    for (const auto& item : value) {
      if (!item.is_string()) return fail(ErrorCode::invalid_argument, "a list may contain only strings");
      out.list.push_back(item.get<std::string>());
    }
  } else {
    return fail(ErrorCode::invalid_argument, "expected a string, an integer or a list of strings");
  }
  return out;
}

class Reader {
 public:
  Reader(std::string file, Lines lines) : file_(std::move(file)), lines_(std::move(lines)) {}

  Status settings(const Json& from, Scope scope, const std::string& where, Settings* out) {
    if (!from.is_object()) return wrong(where, "expected a table");
    const std::string type =
        from.contains("Type") && from["Type"].is_string() ? from["Type"].get<std::string>() : "";
    if (scope == Scope::resource && type.empty()) return wrong(where, "the resource has no Type");
    for (const auto& [name, value] : from.items()) {
      auto input = input_from(value);
      if (input && scope == Scope::cluster && name == "TimeZone" && !input->text.empty())
        input->text = time_zone_rule(input->text);
      auto read =
          input ? core::read_setting(scope, type, name, *input) : Result<tree::Value>(fail(input.error()));
      if (!read) return wrong(where + "." + name, read.error().message, read.error().hint);
      if (read->kind_case() != tree::Value::KIND_NOT_SET) (*out)[name] = std::move(*read);
    }
    return {};
  }
  Status objects(const Json& from, Scope scope, const std::string& where,
                 std::map<std::string, Settings>* out) {
    if (!from.is_object()) return wrong(where, "expected a table");
    for (const auto& [name, value] : from.items())
      RETURN_IF_ERROR(settings(value, scope, where + "." + name, &(*out)[name]));
    return {};
  }
  tl::unexpected<Error> wrong(const std::string& where, const std::string& what,
                              const std::string& hint = {}) const {
    const auto line = lines_.find(where);
    return fail(
        ErrorCode::invalid_argument,
        file_ + (line == lines_.end() ? "" : ":" + std::to_string(line->second)) + ": " + where + ": " + what,
        0, hint);
  }

 private:
  const std::string file_;
  const Lines lines_;
};

}  // namespace

std::string to_toml(const core::Configuration& c) {
  std::string out;
  add_table("cluster", c.cluster, &out);
  for (const auto& [name, settings] : c.types) add_table("types." + toml_text::key(name), settings, &out);
  for (const auto& [name, settings] : c.groups) add_table("groups." + toml_text::key(name), settings, &out);
  for (const auto& [name, settings] : c.resources)
    add_table("resources." + toml_text::key(name), settings, &out);
  return out;
}

Json to_json(const core::Configuration& c) {
  Json out = {{"cluster", settings_json(c.cluster)},
              {"types", Json::object()},
              {"groups", Json::object()},
              {"resources", Json::object()}};
  for (const auto& [name, settings] : c.types) out["types"][name] = settings_json(settings);
  for (const auto& [name, settings] : c.groups) out["groups"][name] = settings_json(settings);
  for (const auto& [name, settings] : c.resources) out["resources"][name] = settings_json(settings);
  return out;
}

Result<core::Configuration> parse_configuration(const std::string& text, const std::string& file) {
  Lines lines;
  HOLDFAST_TRY(const Json json, parse(text, file, &lines));
  // An export that failed leaves an empty file, and a configuration without groups deletes them all.
  if (json.empty())
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot apply {}: the file contains no configuration", file), 0,
                "Write at least the table [cluster], or start from the output of: holdfast cluster export");
  Reader reader(file, std::move(lines));
  core::Configuration out;
  for (const auto& [name, value] : json.items()) {
    Status read;
    if (name == "cluster")
      read = reader.settings(value, Scope::cluster, name, &out.cluster);
    else if (name == "types")
      read = reader.objects(value, Scope::resource_type, name, &out.types);
    else if (name == "groups")
      read = reader.objects(value, Scope::group, name, &out.groups);
    else if (name == "resources")
      read = reader.objects(value, Scope::resource, name, &out.resources);
    else
      read = reader.wrong(name, "unknown table", "cluster, types, groups, resources");
    RETURN_IF_ERROR(read);
  }
  return out;
}

}  // namespace holdfast::cli
