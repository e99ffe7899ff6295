#include "monitor/runtime/plugin.h"

#include <dlfcn.h>
#include <unistd.h>

#include <cstddef>
#include <cstdio>
#include <set>

#include "base/io/read_file.h"
#include "base/process/process.h"

namespace holdfast::monitor {
namespace {

Status check(const std::string& path, const holdfast_plugin* table) {
  auto refuse = [&](ErrorCode code, const std::string& why) {
    return fail(code, fmt::format("Cannot use the plug-in {}: it {}", path, why));
  };
  if (table->abi != HOLDFAST_RESOURCE_ABI)
    return refuse(ErrorCode::version,
                  fmt::format("has interface version {}, but the monitor needs {}. Rebuild the plug-in",
                              table->abi, HOLDFAST_RESOURCE_ABI));
  if (table->size < HOLDFAST_PLUGIN_SIZE_MIN)
    return refuse(ErrorCode::corrupt, "has an incomplete function table");
  if (table->type == nullptr || table->open == nullptr || table->close == nullptr ||
      table->online == nullptr || table->offline == nullptr || table->terminate == nullptr ||
      table->looks_alive == nullptr || table->is_alive == nullptr)
    return refuse(ErrorCode::corrupt, "lacks a mandatory entry point");
  if ((table->flags & HOLDFAST_UNGUARDED) != 0 && (table->hold == nullptr || table->release == nullptr))
    return refuse(ErrorCode::corrupt, "sets HOLDFAST_UNGUARDED, but has no hold and release functions");
  return {};
}

}  // namespace

Result<Plugin> load_plugin(const std::string& path) {
  void* library = dlopen(path.c_str(), RTLD_NOW | RTLD_LOCAL);
  if (library == nullptr)
    return fail(ErrorCode::corrupt, fmt::format("Cannot load the plug-in {}: {}", path, dlerror()));
  auto* table = static_cast<const holdfast_plugin*>(dlsym(library, HOLDFAST_PLUGIN_SYMBOL));
  if (table == nullptr) {
    dlclose(library);
    return fail(ErrorCode::corrupt,
                fmt::format("the plug-in {} does not export {}", path, HOLDFAST_PLUGIN_SYMBOL), 0,
                "Rebuild the plug-in with the Holdfast SDK");
  }
  RETURN_IF_ERROR(check(path, table));
  return Plugin{path, table};
}

int probe_main(const std::string& path) {
  auto plugin = load_plugin(path);
  std::string text = plugin.has_value() ? "" : plugin.error().text();
  if (plugin)
    text = std::string(plugin->table->type) + "\t" +
           (plugin->table->description == nullptr ? "" : plugin->table->description);
  printf("%s", text.c_str());
  fflush(stdout);
  // Neither destructors of the plug-in nor of this program are of interest.
  _exit(plugin ? 0 : plugin.error().code == ErrorCode::version ? 3 : 2);
}

const Plugin* PluginTable::loaded(const std::string& type) const {
  std::lock_guard lock(mutex_);
  auto it = loaded_.find(type);
  return it == loaded_.end() ? nullptr : &it->second;
}

Result<const Plugin*> PluginTable::find(const std::string& type) {
  if (const Plugin* known = loaded(type)) return known;
  std::string looked;
  for (const auto& directory : directories_) {
    std::string path = directory + "/" + type + ".so";
    append_item(looked, ", ", directory);
    if (type.find('/') != std::string::npos || access(path.c_str(), F_OK) != 0) continue;
    auto probe = run_program({"/proc/self/exe", "--probe", path}, Duration::seconds(5));
    if (!probe)
      return fail(probe.error().code,
                  fmt::format("Cannot test the plug-in {}: {}", path, probe.error().text()));
    if (probe->exit_code != 0) {
      bool told = probe->exit_code == 2 || probe->exit_code == 3;
      return fail(probe->exit_code == 3 ? ErrorCode::version : ErrorCode::corrupt,
                  told ? probe->output
                       : fmt::format("the plug-in {} crashes when it is loaded (exit status {})", path,
                                     probe->exit_code));
    }
    HOLDFAST_TRY(Plugin plugin, load_plugin(path));
    if (plugin.table->type != type)
      return fail(ErrorCode::corrupt,
                  fmt::format("the plug-in {} is of type '{}', not '{}'", path, plugin.table->type, type));
    std::lock_guard lock(mutex_);
    return &loaded_.emplace(type, plugin).first->second;
  }
  return fail(ErrorCode::not_found,
              fmt::format("there is no plug-in for resource type '{}' in {}", type,
                          looked.empty() ? "any directory (none was given)" : looked),
              0, "Install the plug-in on every possible owner");
}

std::vector<std::string> PluginTable::types() const {
  std::set<std::string> out;
  for (const auto& directory : directories_) {
    for (const auto& entry : entries_of(directory))
      if (entry.extension() == ".so") out.insert(entry.stem());
  }
  return {out.begin(), out.end()};
}

}  // namespace holdfast::monitor
