// What several types look at before a node takes them: is it installed here?
#pragma once

#include <string>

#include "base/error.h"
#include "sdk/context.h"

namespace holdfast::sdk {

// The hint for a file or folder that other nodes have.
std::string how_to_copy(const std::string& path);
// Ok for a program in PATH, or one that can be executed; and for what may lie on a file system that comes
// with the group, which cannot be looked at before. `need` is a key of distributions.txt, or empty.
Status installed(const Context& context, const std::string& program, const std::string& need = {});
// The same of any file or folder.
Status present(const Context& context, const std::string& path);
// For review(): checks the paths that present() skips, with a timeout. `mode` is that of access(2).
Status present_on_owner(const Context& context, const std::string& path, int mode = 0);
// Ok for an empty name, too.
Status user_known(const std::string& name);
Status group_known(const std::string& name);

}  // namespace holdfast::sdk
