// Templates: groups that many people need, as files with places to fill in (packaging/templates). A template
// is a configuration file with the additional table `parameters` (docs/formats/configuration.md).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "model/configuration/configuration.h"

namespace holdfast::cli {

struct Template {
  struct Parameter {
    std::string name, help;
    std::optional<std::string> standard;  // none: it has to be given
  };
  std::string name, file;
  std::string about;  // the comment at its head
  std::vector<Parameter> parameters;
  std::string text;  // without the table of parameters, its lines where they were
};

// By its name, or by a path. not_found names those that there are.
Result<Template> find_template(const std::string& name);
// Those of administrators (/etc/holdfast/templates), then those of the package.
std::vector<Template> all_templates();
// `text`: of the file.
Result<Template> parse_template(const std::string& text, const std::string& file);
// What it makes: one group with its resources. `given`: "Name=Value"; what is no parameter of the template is
// a property of the group.
Result<core::Configuration> fill_in(const Template& from, const std::string& group,
                                    const std::vector<std::string>& given);

}  // namespace holdfast::cli
