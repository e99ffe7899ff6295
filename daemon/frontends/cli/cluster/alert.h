// The actions of `holdfast alert`.
#pragma once

#include <string>
#include <vector>

#include "frontends/alerts/state/recipient.h"
#include "frontends/cli/common/actions.h"

namespace holdfast::cli {

struct AlertOptions {
  std::string name;
};
struct AlertAddOptions {
  alerts::Recipient recipient;  // as typed: a "-" has not been read yet
  std::string level = "warning", auth_file, privacy_file;
  std::vector<std::string> environment_files;  // NAME=FILE
};
int alert_add(Context&, const AlertAddOptions&);
int alert_remove(Context&, const AlertOptions&);
int alert_list(Context&, const NoOptions&);
int alert_test(Context&, const AlertOptions&);

}  // namespace holdfast::cli
