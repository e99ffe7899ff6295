// `holdfast import pacemaker`: writes the file and prints the report.
#pragma once

#include <string>
#include <vector>

#include "frontends/cli/common/cli.h"
#include "ops/pacemaker/import.h"

namespace holdfast::cli {

struct PacemakerOptions {
  std::string file = "-";
  std::string output = "imported.toml";
  std::vector<std::string> disks;  // "ID=DISK,DISK"
  bool dry_run = false, force = false;
  pacemaker::ImportOptions import;
};

int import_pacemaker(Context& context, const PacemakerOptions& options);

}  // namespace holdfast::cli
