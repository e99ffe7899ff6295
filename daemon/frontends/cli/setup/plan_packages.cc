#include <regex>

#include "base/system/distribution.h"
#include "base/text/shell_word.h"
#include "frontends/cli/setup/plan.h"

namespace holdfast::setup {
namespace {

// A host without access to its repositories can still install a file, so the refresh may fail.
std::string unattended_install(const std::string& words) {
  return fmt::format("{}\n{} {}", distribution_value("refresh"), distribution_value("install-unattended"),
                     words);
}

std::string headers_of(const std::string& kernel) {
  return shell_word(
      fmt::format(fmt::runtime(distribution_value("headers-of-kernel")), fmt::arg("kernel", kernel)));
}

// This package brings the headers of each later kernel. Debian has one for each flavour, such as cloud-amd64.
std::string headers_of_later_kernels(const std::string& kernel) {
  std::smatch flavour;
  if (distribution_value("manager") == "apt" &&
      std::regex_search(kernel, flavour, std::regex("-([a-z][-a-z0-9]*)$")))
    return headers_of(flavour[1]);
  return distribution_value("kernel-headers");
}

void plan_tools(const Host& host, const Options& options, bool has_disks, Plan* plan) {
  std::string missing;
  if (!host.has_iscsiadm && !options.portals.empty())
    append_item(missing, " ", distribution_value("iscsi-initiator"));
  if (!host.has_multipath && has_disks) append_item(missing, " ", distribution_value("multipath"));
  if (!missing.empty())
    plan->steps.push_back({host.name, "install the storage tools", unattended_install(missing)});
  if (has_disks && !host.module_installed && !host.facts.module)
    plan->steps.push_back(
        {host.name, "build the kernel module",
         unattended_install(fmt::format(
             "{} {} {} &&\n{}/package-hook build-module", distribution_value("module-tools"),
             headers_of_later_kernels(host.kernel), headers_of(host.kernel), HOLDFAST_HELPER_DIR)),
         Step::plain, /*is_optional=*/true});
}

}  // namespace

Result<Plan> plan_packages(const Hosts& hosts, const Options& options, bool can_ask) {
  Plan plan;
  for (const Host& host : hosts) {
    if (!host.has_holdfast && options.package.empty())
      return fail(ErrorCode::version,
                  fmt::format("Cannot set up {}: Holdfast is not installed there", host.name), 0,
                  "Let setup copy and install the package. Repeat the command with: --package FILE");
    if (!host.has_holdfast) {
      const std::string file = "$directory/" + shell_word(base_name(options.package));
      plan.steps.push_back({host.name, "install Holdfast",
                            fmt::format("directory=$(mktemp -dp /var/tmp) && trap 'rm -r $directory' EXIT "
                                        "&&\nchmod 755 $directory && cat >{} || exit\n{}",
                                        file, unattended_install(file)),
                            Step::reads_package});
    }
    if (options.install || (can_ask && !host.configured()))
      plan_tools(host, options, uses_disks(hosts, options), &plan);
  }
  return plan;
}

}  // namespace holdfast::setup
