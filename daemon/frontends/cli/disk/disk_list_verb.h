// Implements `holdfast disk list`.
#pragma once

#include "frontends/cli/common/cli.h"

namespace holdfast::cli {

struct DiskListOptions {
  bool local = false;
};
int disk_list(Context& context, const DiskListOptions& options);

}  // namespace holdfast::cli
