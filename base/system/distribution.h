// Package names and commands of the local distribution, from the table packaging/distributions.txt.
#pragma once

#include <string>
#include <string_view>

namespace holdfast {

class Distribution {
 public:
  // `os_release` is the text of os-release(5). An unknown distribution gets neutral values.
  explicit Distribution(std::string_view os_release);
  // Reads /etc/os-release.
  static Distribution local();

  // Returns the cell of a row, such as "dnf clean all" for "clean". A key without a row is returned as it is.
  std::string get(std::string_view key) const;
  // Returns a command such as "dnf install nfs-utils" for "nfs-server". Separate several needs with spaces.
  std::string install_command(std::string_view needs) const;

 private:
  size_t column_;
};

// Shorthands for the local distribution.
std::string distribution_value(std::string_view key);
std::string install_command(std::string_view needs);
// Returns the command that builds the kernel module for a kernel release. `kernel` must be a shell word.
std::string build_module_command(std::string_view kernel);

}  // namespace holdfast
