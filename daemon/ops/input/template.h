// A template is a configuration file with placeholders and an additional table `parameters`. See
// packaging/templates and docs/reference/configuration.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "model/configuration/configuration.h"

namespace holdfast::ops {

struct Template {
  struct Parameter {
    std::string name, help;
    std::optional<std::string> standard;  // Absent if the parameter is required.
    // A directory whose entries are the expected values. Its only entry is the default.
    std::string choices_in = {};
  };
  std::string name, file;
  std::string about;  // The comment at the top of the file.
  std::vector<Parameter> parameters;
  std::string text;  // The parameter table is blanked, so line numbers are kept.
};

// Accepts a name or a path. The not_found error lists the available templates.
Result<Template> find_template(const std::string& name);
// Returns the templates in /etc/holdfast/templates, followed by those of the package.
std::vector<Template> all_templates();
Result<Template> parse_template(const std::string& text, const std::string& file);
// Returns one group with its resources. Each "Name=Value" in `given` is a template parameter, or else a
// property of the group. See placeholders.h for `force`.
Result<core::Configuration> fill_in(const Template& from, const std::string& group,
                                    const std::vector<std::string>& given, bool force = false);

}  // namespace holdfast::ops
