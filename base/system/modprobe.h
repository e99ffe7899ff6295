// The configuration of modprobe. `root` is a prefix for all paths, and is empty outside of tests.
#pragma once

#include <map>
#include <optional>
#include <string>

namespace holdfast {

// Returns the path of each file of modprobe.d(5) by its name, in the order in which modprobe reads them.
std::map<std::string, std::string> modprobe_files(const std::string& root);

// Returns the value that those files or the kernel's command line give to an option of a module.
std::optional<std::string> module_option(const std::string& root, const std::string& module,
                                         const std::string& option);

}  // namespace holdfast
