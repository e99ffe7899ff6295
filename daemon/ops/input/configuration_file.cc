#include "ops/input/configuration_file.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>

#include "base/text/saved_text.h"
#include "config/toml_text.h"
#include "model/configuration/gap.h"
#include "ops/input/document.h"
#include "ops/input/time_zone.h"
#include "ops/session/output.h"

namespace holdfast::ops {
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
  for (const auto& [name, value] : settings) append_member(out, name, value_json(value));
  return out;
}

Json objects_json(const std::map<std::string, Settings>& objects) {
  Json out = Json::object();
  for (const auto& [name, settings] : objects) append_member(out, name, settings_json(settings));
  return out;
}

class Reader {
 public:
  explicit Reader(std::string file) : file_(std::move(file)) {}

  Status settings(const DocumentValue& from, Scope scope, const std::string& where, Settings* out) const {
    if (from.kind != Kind::table) return unexpected(from, where, "a table");
    const DocumentValue* type = from.find("Type");
    if (scope == Scope::resource && type != nullptr && type->kind != Kind::text)
      return unexpected(*type, where + ".Type", "a string");
    if (scope == Scope::resource && (type == nullptr || type->text.empty()))
      return wrong(from, where, "the resource has no Type");
    for (const auto& member : from.children) {
      HOLDFAST_TRY(auto value, setting(member, scope, scope == Scope::resource ? type->text : "",
                                       where + "." + excerpt(member.name)));
      if (value.kind_case() != tree::Value::KIND_NOT_SET) (*out)[member.name] = std::move(value);
    }
    return {};
  }
  Status objects(const DocumentValue& from, Scope scope, std::map<std::string, Settings>* out) const {
    if (from.kind != Kind::table) return unexpected(from, from.name, "a table");
    for (const auto& object : from.children)
      RETURN_IF_ERROR(settings(object, scope, from.name + "." + excerpt(object.name), &(*out)[object.name]));
    return {};
  }
  std::unexpected<Error> wrong(const DocumentValue& at, const std::string& where, const std::string& what,
                               const std::string& hint = {}) const {
    return fail(error_at(file_, at.line, where + ": " + what, hint));
  }

 private:
  using Kind = DocumentValue::Kind;

  std::unexpected<Error> unexpected(const DocumentValue& at, const std::string& where,
                                    const char* expected) const {
    return wrong(at, where, fmt::format("expected {}, found {}", expected, at.found()));
  }

  Result<tree::Value> setting(const DocumentValue& from, Scope scope, const std::string& type,
                              const std::string& where) const {
    core::PropertyInput input{from.text, {}, from.kind == Kind::list};
    size_t bytes = from.text.size();
    if (from.kind == Kind::boolean) input.text = from.text == "true" ? "1" : "0";
    if (from.kind == Kind::table) return unexpected(from, where, "a string, a number or a list");
    for (const auto& item : from.children) {
      if (item.kind != Kind::text) return unexpected(item, where, "a string in the list");
      input.list.push_back(item.text);
      bytes += item.text.size();
    }
    const auto has_gap = [](const std::string& text) {
      return text.find(core::gap_mark) != std::string::npos;
    };
    if (has_gap(input.text) || std::ranges::any_of(input.list, has_gap))
      return wrong(from, where, fmt::format("the value is still marked {}", core::gap_mark),
                   "Replace the mark with the missing value");
    if (bytes > core::TreeLimits::value_bytes_max)
      return wrong(from, where, fmt::format("the value has {} bytes, but the limit is 64 KiB", bytes));
    if (scope == Scope::cluster && from.name == "TimeZone" && from.kind == Kind::text && !input.text.empty())
      input.text = time_zone_rule(input.text);
    // A numeric property explains its own range. Any other property would take 5.0 or null as text.
    auto read = core::read_setting(scope, type, from.name, input);
    if (!read) return wrong(from, where, read.error().message, read.error().hint);
    if (from.kind == Kind::other && read->kind_case() != tree::Value::KIND_NOT_SET)
      return unexpected(from, where, read->has_list() ? "a list of strings" : "a string in quotes");
    return read;
  }

  const std::string file_;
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
  return {{"cluster", settings_json(c.cluster)},
          {"types", objects_json(c.types)},
          {"groups", objects_json(c.groups)},
          {"resources", objects_json(c.resources)}};
}

Result<core::Configuration> parse_configuration(const std::string& text, const std::string& file) {
  HOLDFAST_TRY(const DocumentValue root, parse_document(text, file));
  return read_configuration(root, file);
}

Result<core::Configuration> read_configuration(const DocumentValue& root, const std::string& file) {
  // An export that failed leaves an empty file, and a configuration without groups deletes them all.
  if (root.children.empty())
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot apply {}: the file contains no configuration", file), 0,
                "Write at least the table [cluster], or start from the output of: holdfast cluster export");
  const Reader reader(file);
  core::Configuration out;
  for (const auto& value : root.children) {
    const std::string& name = value.name;
    Status read;
    if (name == "cluster")
      read = reader.settings(value, Scope::cluster, name, &out.cluster);
    else if (name == "types")
      read = reader.objects(value, Scope::resource_type, &out.types);
    else if (name == "groups")
      read = reader.objects(value, Scope::group, &out.groups);
    else if (name == "resources")
      read = reader.objects(value, Scope::resource, &out.resources);
    else
      read = reader.wrong(value, excerpt(name), "unknown table",
                          "Use one of: cluster, types, groups, resources");
    RETURN_IF_ERROR(read);
  }
  return out;
}

}  // namespace holdfast::ops
