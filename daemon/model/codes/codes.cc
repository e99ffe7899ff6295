#include "model/codes/codes.h"
#include <utility>

namespace holdfast::core {

void warn(api::Status* status, const char* code, const WarningSubject& subject, std::string text) {
  status->add_warnings(text);
  api::Warning* warning = status->add_warning_details();
  warning->set_code(code);
  warning->set_text(std::move(text));
  warning->set_node(subject.node);
  warning->set_group(subject.group);
  warning->set_resource(subject.resource);
}

}  // namespace holdfast::core
