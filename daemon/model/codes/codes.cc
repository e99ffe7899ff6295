#include "model/codes/codes.h"
#include <utility>

namespace holdfast::core {

api::Warning make_warning(const char* code, const WarningSubject& subject, std::string text,
                          std::string next) {
  api::Warning warning;
  warning.set_code(code);
  warning.set_text(next.empty() ? std::move(text) : text + ". " + next);
  warning.set_next(std::move(next));
  warning.set_node(subject.node);
  warning.set_group(subject.group);
  warning.set_resource(subject.resource);
  return warning;
}

void warn(api::Status* status, const char* code, const WarningSubject& subject, std::string text,
          std::string next) {
  const auto& added = *status->add_warning_details() =
      make_warning(code, subject, std::move(text), std::move(next));
  status->add_warnings(added.text());
}

}  // namespace holdfast::core
