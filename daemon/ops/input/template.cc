#include "ops/input/template.h"

#include <algorithm>
#include <filesystem>
#include <set>

#include "base/io/read_file.h"
#include "base/io/user_file.h"
#include "base/text/nearest.h"
#include "base/text/pasted.h"
#include "base/text/saved_text.h"
#include "base/text/shell_word.h"
#include "base/text/utf8.h"
#include "build_config.h"
#include "config/toml.h"
#include "model/properties/secret_text.h"
#include "ops/input/configuration_file.h"
#include "ops/input/placeholders.h"

namespace holdfast::ops {
namespace {

namespace files = std::filesystem;

constexpr const char* table_of_parameters = "[parameters]";

std::vector<files::path> folders() {
  std::error_code ignored;
  files::path directory = files::read_symlink("/proc/self/exe", ignored).parent_path();
  // holdfast-dbus is installed one level deeper than the command.
  if (directory.filename() == "holdfast") directory = directory.parent_path();
  return {"/etc/holdfast/templates", (directory / HOLDFAST_TEMPLATES_FROM_BINDIR).lexically_normal()};
}

std::string comment_at_the_head(const std::string& text) {
  std::string out;
  size_t previous = 0;
  for (const auto& [number, line] : nonblank_lines(text)) {
    // A blank line ends the description.
    if (!line.starts_with('#') || (!out.empty() && number != previous + 1)) break;
    previous = number;
    const size_t begin = line.find_first_not_of("# \t");
    if (begin != std::string::npos) append_item(out, " ", line.substr(begin));
  }
  return out;
}

// Leaves empty lines, so that errors show the right line numbers.
std::string without_parameters(const std::string& text) {
  std::string out;
  bool within = false;
  for (auto& line : split(text, '\n')) {
    if (const std::string bare = trim(line); bare.starts_with('['))
      within = bare.starts_with(table_of_parameters);
    out += (within ? "" : line) + "\n";
  }
  return out;
}

Result<Template::Parameter> parameter_of(const std::string& file, const std::string& name,
                                         const toml::node& node) {
  if (const auto* help = node.as_string()) return Template::Parameter{name, help->get(), std::nullopt};
  const auto* table = node.as_table();
  const auto* help = table == nullptr ? nullptr : table->get_as<std::string>("help");
  const auto* standard = table == nullptr ? nullptr : table->get_as<std::string>("default");
  const auto* choices_in = table == nullptr ? nullptr : table->get_as<std::string>("choices_in");
  if (help == nullptr || (standard == nullptr && choices_in == nullptr))
    return fail(error_at(
        file, node.source().begin.line,
        fmt::format("parameter '{}' must be a string or {{ help = \"…\", default = \"…\" }}, found {}", name,
                    toml_spelling(node))));
  Template::Parameter out{name, help->get(), (*table)["default"].value<std::string>(),
                          choices_in == nullptr ? "" : choices_in->get()};
  if (const auto choices = names_in(out.choices_in); !out.standard && choices.size() == 1)
    out.standard = choices.front();
  return out;
}

using Values = Placeholders::Values;

// The template is parsed first, so that no value can change its structure.
// NOLINTNEXTLINE(misc-no-recursion): parse_document() limits the depth
Status fill_document(Placeholders& placeholders, DocumentValue* value) {
  HOLDFAST_TRY(value->name, placeholders.fill(value->name));
  HOLDFAST_TRY(value->text, placeholders.fill(value->text, value->name));
  for (auto& child : value->children) RETURN_IF_ERROR(fill_document(placeholders, &child));
  return {};
}

Result<Values> parse_given(const std::vector<std::string>& given) {
  Values out;
  for (const auto& pair : given) {
    const size_t equals = pair.find('=');
    if (equals == std::string::npos || equals == 0)
      return fail(ErrorCode::invalid_argument, fmt::format("Cannot parse '{}': expected Name=Value", pair));
    const std::string name = pair.substr(0, equals), value = pair.substr(equals + 1);
    if (to_utf8(value) != value)
      return fail(ErrorCode::invalid_argument,
                  fmt::format("Cannot use {}: the value is not valid UTF-8", name));
    out[name] = core::is_secret_name(name) ? value : trim_pasted(value);
  }
  return out;
}

Error not_given(const Template& from, const Template::Parameter& parameter, const Values& given) {
  std::string advice = fmt::format("Add {}=VALUE", parameter.name);
  if (const auto choices = names_in(parameter.choices_in); !choices.empty())
    advice += fmt::format(" (installed: {})", in_one_line(join(choices)));
  for (const auto& [name, value] : given)
    if (std::ranges::count(from.parameters, name, &Template::Parameter::name) == 0 &&
        !nearest_word(name, {parameter.name}).empty())
      advice = fmt::format("Replace '{}' with '{}'", name, parameter.name);
  return {ErrorCode::invalid_argument, 0,
          fmt::format("Cannot create the group: template '{}' needs {} ({})", from.name, parameter.name,
                      parameter.help),
          fmt::format("{}. List all parameters with: holdfast group templates {}", advice,
                      shell_word(from.name))};
}

// The group starts offline, so that the administrator can run a drill first.
Result<core::Settings> settings_of_group(const Template& from, Values rest) {
  rest.emplace("PersistentState", "0");
  core::Settings out;
  for (const auto& [name, value] : rest) {
    core::PropertyInput input;
    input.text = value;
    auto read = core::read_setting(core::Scope::group, "", name, input);
    if (!read)
      return fail(
          ErrorCode::invalid_argument,
          fmt::format(
              "Cannot use '{}': it is neither a parameter of template '{}' nor a valid group property: {}",
              name, from.name, read.error().message),
          0, fmt::format("List the parameters with: holdfast group templates {}", shell_word(from.name)));
    if (read->kind_case() != tree::Value::KIND_NOT_SET) out[name] = std::move(*read);
  }
  return out;
}

}  // namespace

Result<Template> parse_template(const std::string& text, const std::string& file) {
  HOLDFAST_TRY(const toml::table root, parse_toml(text, file));
  Template out{files::path(file).stem(), file, comment_at_the_head(text), {}, without_parameters(text)};
  const auto* parameters = root.get_as<toml::table>("parameters");
  if (parameters == nullptr)
    return fail(
        ErrorCode::invalid_argument,
        fmt::format("Cannot use {} as a template: the table {} is missing", file, table_of_parameters));
  for (const auto& [name, node] : *parameters) {
    HOLDFAST_TRY(auto parameter, parameter_of(file, std::string(name.str()), node));
    out.parameters.push_back(std::move(parameter));
  }
  return out;
}

std::vector<Template> all_templates() {
  std::vector<Template> out;
  std::set<std::string> known;
  for (const auto& folder : folders()) {
    std::vector<files::path> found;
    for (const auto& entry : entries_of(folder))
      if (entry.extension() == ".toml") found.push_back(entry);
    std::sort(found.begin(), found.end());
    for (const auto& path : found)
      if (auto text = read_text(path); text && known.insert(path.stem()).second)
        if (auto one = parse_template(*text, path)) out.push_back(std::move(*one));
  }
  return out;
}

Result<Template> find_template(const std::string& name) {
  if (name.find('/') != std::string::npos) {
    HOLDFAST_TRY(const std::string text, read_text(name));
    return parse_template(text, name);
  }
  for (const auto& folder : folders()) {
    const std::string path = folder / (name + ".toml");
    const auto text = read_text(path);
    if (text) return parse_template(*text, path);
    if (text.error().code == ErrorCode::invalid_argument) return fail(text.error());
  }
  std::string known;
  for (const auto& one : all_templates()) append_item(known, ", ", one.name);
  return fail(ErrorCode::not_found, fmt::format("Cannot find the template '{}'", name), 0,
              known.empty() ? "Specify the path of a template file"
                            : fmt::format("Specify a path, or one of: {}", known));
}

Result<core::Configuration> fill_in(const Template& from, const std::string& group,
                                    const std::vector<std::string>& given, bool force) {
  HOLDFAST_TRY(Values rest, parse_given(given));
  Values values = {{"group", group}};
  for (const auto& parameter : from.parameters) {
    auto typed = rest.extract(parameter.name);
    if (!typed && !parameter.standard) return fail(not_given(from, parameter, rest));
    if (typed)
      values[parameter.name] = typed.mapped();
    else if (parameter.standard->find('{') == std::string::npos)
      values[parameter.name] = *parameter.standard;
  }
  // A default can refer to {group}, and to parameters that were given or have a constant default.
  Placeholders constants(values, from.file, force);
  for (const auto& parameter : from.parameters) {
    if (values.contains(parameter.name)) continue;
    HOLDFAST_TRY(values[parameter.name], constants.fill(parameter.standard.value_or(""), parameter.name));
  }
  Placeholders all(std::move(values), from.file, force);
  HOLDFAST_TRY(DocumentValue document, parse_document(from.text, from.file));
  RETURN_IF_ERROR(fill_document(all, &document));
  HOLDFAST_TRY(auto out, read_configuration(document, from.file));
  if (out.groups.size() != 1 || out.groups.count(group) == 0 || !out.cluster.empty() || !out.types.empty())
    return fail(ErrorCode::invalid_argument, fmt::format("Cannot use the template {}: it must define only "
                                                         "the group [groups.\"{{group}}\"] and its resources",
                                                         from.file));
  HOLDFAST_TRY(const auto more, settings_of_group(from, std::move(rest)));
  for (const auto& [name, value] : more) out.groups[group][name] = value;
  return out;
}

}  // namespace holdfast::ops
