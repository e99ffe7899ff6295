// What chattr(1) sets. With 'i' and 'a' not even root may exchange a file, or make one in such a folder: they
// are taken off before that, and set last.
#pragma once

#include <string>

namespace holdfast {

void set_flags_of_file(const std::string& path, int flags);
void unlock_file(const std::string& path);

}  // namespace holdfast
