#include "base/system/modprobe.h"

#include <sstream>

#include "base/io/read_file.h"

namespace holdfast {

std::map<std::string, std::string> modprobe_files(const std::string& root) {
  std::map<std::string, std::string> by_name;
  for (const char* top : {"/etc", "/run", "/usr/local/lib", "/usr/lib", "/lib"})
    for (const auto& path : entries_of(root + top + "/modprobe.d"))
      if (path.extension() == ".conf") by_name.emplace(path.filename(), path);
  return by_name;
}

std::optional<std::string> module_option(const std::string& root, const std::string& module,
                                         const std::string& option) {
  std::optional<std::string> value;
  const auto take_last = [&value](std::istringstream& words, const std::string& prefix) {
    for (std::string word; words >> word;)
      if (word.starts_with(prefix)) value = word.substr(prefix.size());
  };
  for (const auto& [name, path] : modprobe_files(root))
    for (const auto& line : read_lines(path)) {
      std::istringstream words(line);
      std::string command;
      std::string subject;
      if (words >> command >> subject && command == "options" && subject == module)
        take_last(words, option + "=");
    }
  std::istringstream words(read_file(root + "/proc/cmdline").value_or(""));
  take_last(words, module + "." + option + "=");
  return value;
}

}  // namespace holdfast
