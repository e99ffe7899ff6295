#include "check/node/platform.h"

#include <sys/utsname.h>
#include <unistd.h>

#include <map>
#include <sstream>

#include "base/io/read_file.h"
#include "base/process/process.h"
#include "base/system/distribution.h"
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

bool module_is_installed(const std::string& root) {
  utsname system{};
  uname(&system);
  const auto modules = read_lines(fmt::format("{}/lib/modules/{}/modules.dep", root, &system.release[0]));
  return std::ranges::any_of(modules, [](const std::string& line) {
    return base_name(line.substr(0, line.find(':'))).starts_with("holdfast.ko");
  });
}

// Returns the files of modprobe.d(5) in the order in which modprobe reads them.
std::map<std::string, std::string> modprobe_files(const std::string& root) {
  std::map<std::string, std::string> by_name;
  for (const char* top : {"/etc", "/run", "/usr/local/lib", "/usr/lib", "/lib"})
    for (const auto& path : entries_of(root + top + "/modprobe.d"))
      if (path.extension() == ".conf") by_name.emplace(path.filename(), path);
  return by_name;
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
  if (access((root + "/sys/module/holdfast").c_str(), F_OK) == 0 || !module_is_installed(root)) return {};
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
