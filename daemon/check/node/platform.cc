#include "check/node/platform.h"

#include <sys/utsname.h>
#include <unistd.h>

#include <cstring>
#include <sstream>

#include "base/io/read_file.h"
#include "base/process/process.h"
#include "base/system/distribution.h"
#include "base/system/modprobe.h"
#include "base/system/selinux.h"
#include "base/text/shell_word.h"
#include "model/database/paths.h"
#include "model/properties/fields.h"
#include "model/state/group_state.h"

namespace holdfast {
namespace {

constexpr Duration label_timeout = Duration::seconds(2);

std::string kernel_setting(const std::string& path) {
  return trim(read_file(path).value_or(""));
}

std::string running_kernel() {
  utsname system{};
  uname(&system);
  return &system.release[0];
}

// The numbers decide before the suffix does, so that 5.14.0-70.el9 is older than 5.14.0-70.2.1.el9.
bool is_older_kernel(const std::string& left, const std::string& right) {
  const auto numbers = [](const std::string& name) {
    return name.substr(0, name.find_first_not_of("0123456789.-"));
  };
  const int order = strverscmp(numbers(left).c_str(), numbers(right).c_str());
  return (order != 0 ? order : strverscmp(left.c_str(), right.c_str())) < 0;
}

// Returns an empty string if no kernel is installed, as in a container.
std::string newest_kernel(const std::string& root) {
  std::string newest;
  // Headers and removed kernels also have a directory, but only an installed kernel has this file.
  for (const auto& path : entries_of(root + "/lib/modules"))
    if (access((path / "modules.builtin").c_str(), F_OK) == 0 && is_older_kernel(newest, path.filename()))
      newest = path.filename();
  return newest;
}

bool module_is_loaded(const std::string& root) {
  return access((root + "/sys/module/holdfast").c_str(), F_OK) == 0;
}

bool module_is_installed(const std::string& root, const std::string& kernel) {
  const auto modules = read_lines(fmt::format("{}/lib/modules/{}/modules.dep", root, kernel));
  return std::ranges::any_of(modules, [](const std::string& line) {
    return base_name(line.substr(0, line.find(':'))).starts_with("holdfast.ko");
  });
}

Error module_refusal(const std::string& cause, const std::string& remedy) {
  return {ErrorCode::permission, 0, "Cannot load the kernel module: " + cause, remedy};
}

Status check_modprobe_files(const std::string& root) {
  std::string refuses_unsupported;  // the file with the last such setting
  for (const auto& [name, path] : modprobe_files(root))
    for (const auto& line : read_lines(path)) {
      std::string command;
      std::string value;
      std::istringstream(line) >> command >> value;
      if (command == "blacklist" && value == "holdfast")
        return fail(module_refusal(path + " has 'blacklist holdfast'",
                                   "Remove that line, then run: systemctl restart holdfastd"));
      if (command == "allow_unsupported_modules")
        refuses_unsupported = value == "0" || value == "no" ? path : "";
    }
  if (refuses_unsupported.empty()) return {};
  return fail(module_refusal(refuses_unsupported + " has 'allow_unsupported_modules 0'",
                             fmt::format("Run: echo allow_unsupported_modules 1 >>/etc/modprobe.d/{} && "
                                         "systemctl restart holdfastd",
                                         shell_word(base_name(refuses_unsupported)))));
}

}  // namespace

Status check_module_policy(const std::string& root) {
  if (module_is_loaded(root) || !module_is_installed(root, running_kernel())) return {};
  if (kernel_setting(root + "/proc/sys/kernel/modules_disabled") == "1")
    return fail(module_refusal(
        "kernel.modules_disabled is 1",
        "Run 'echo holdfast >/etc/modules-load.d/holdfast.conf' to load the module earlier, and reboot"));
  RETURN_IF_ERROR(check_modprobe_files(root));
  const std::string lockdown = kernel_setting(root + "/sys/kernel/security/lockdown");
  if (kernel_setting(root + "/sys/module/module/parameters/sig_enforce") == "Y" ||
      (!lockdown.empty() && lockdown.find("[none]") == std::string::npos))
    return fail(module_refusal(
        "this kernel accepts only modules that are signed with an enrolled key",
        fmt::format("If 'modprobe holdfast' fails, run 'mokutil --import {}', reboot, and enroll the key",
                    distribution_value("dkms-certificate"))));
  return {};
}

std::string next_kernel_warning(const std::string& root) {
  const std::string kernel = newest_kernel(root);
  if (!module_is_loaded(root) || kernel.empty() || module_is_installed(root, kernel)) return {};
  return fmt::format(
      "The kernel module is not built for Linux {}, the newest installed kernel. Before you reboot, run on "
      "that node: {}",
      kernel, build_module_command(shell_word(kernel)));
}

Status check_selinux_label(const std::string& root, const std::string& mount_point) {
  if (kernel_setting(root + "/sys/fs/selinux/enforce") != "1") return {};
  HOLDFAST_TRY(const int unlabelled,
               run_in_helper([&] { return lacks_selinux_label(mount_point.c_str()) ? 1 : 0; }, label_timeout,
                             "reading the SELinux label of " + mount_point));
  if (unlabelled == 0) return {};
  return fail(ErrorCode::permission,
              fmt::format("SELinux is enforcing, and the file system on {} has no label, so confined "
                          "services cannot use it",
                          mount_point),
              0,
              fmt::format("Give it the labels of the service's usual directory: semanage fcontext -a -e "
                          "/var/lib/SERVICE {0} && restorecon -R {0}",
                          shell_word(mount_point)));
}

std::vector<core::ReadinessProblem> platform_problems(const core::Tree& tree, NodeId self) {
  std::vector<core::ReadinessProblem> problems;
  if (const Status loads = check_module_policy(""); !loads) problems.push_back({"", loads.error().text()});
  if (const std::string warning = next_kernel_warning(""); !warning.empty())
    problems.push_back({std::string(1, core::note_line_mark), warning});
  for (const auto& name : tree.children("resources")) {
    if (tree.get(core::resource_path(name), core::resource::Type) != core::filesystem::type_name ||
        core::resource_state(tree, name, NodeSet::of(self)) != core::ResourceState::online)
      continue;
    const Status labelled =
        check_selinux_label("", tree.get(core::parameters_path(name), core::filesystem::MountPoint));
    if (labelled) continue;
    problems.push_back({name, labelled.error().text()});
    if (labelled.error().code == ErrorCode::timeout) break;  // the client is waiting
  }
  return problems;
}

}  // namespace holdfast
