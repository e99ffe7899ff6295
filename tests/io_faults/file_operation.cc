// file_operation OPERATION DIRECTORY [ARGUMENT]
// Runs one file operation of holdfastd or of the monitor by itself, so that fail_call can count its calls.
#include <iostream>

#include "base/io/read_file.h"
#include "config/node_config.h"
#include "monitor/cleanup/sweep_file.h"
#include "netaddr/names/hosts.h"
#include "storage/files/resource_files.h"
#include "storage/replica/replica.h"

namespace holdfast {
namespace {

Status write_replica(const std::string& path, const std::string& number) {
  core::Tree tree;
  const Sequence sequence{std::stoull(number)};
  tree.apply(core::Edit().set("alerts", "Told", number).set("apps", "Value", number).done(), sequence);
  Status written;
  {
    Replica replica(path, [&](const std::string& problem) { written = fail(ErrorCode::io, problem); });
    replica.write_all(tree, sequence, 1, 1);
  }
  return written;
}

Status run(const std::string& operation, const std::string& directory, const std::string& argument) {
  ResourceFiles files(directory + "/state", directory + "/tls", "app");
  const std::vector<std::string> paths = {directory + "/live/app", directory + "/live/home/licence"};
  const std::string file = directory + "/file";
  if (operation == "capture") {
    RETURN_IF_ERROR(files.started(paths));
    HOLDFAST_TRY(const Capture capture, files.capture(paths));
    std::cout << capture.archive;
    return files.stored(capture.archive, 1);
  }
  if (operation == "restore") {
    HOLDFAST_TRY(const auto archive, read_file(argument));
    return files.restore(archive, "1", 1, paths).transform([](const std::string& remark) {
      std::cout << remark;
    });
  }
  if (operation == "key") return write_config_file(argument, file);
  if (operation == "hosts")
    return names::put_into_hosts(file, "name", {argument, {*netaddr::Address::parse("192.0.2.1")}});
  if (operation == "replica") return write_replica(file, argument);
  if (operation == "show-replica")
    return Replica::load_tree(file).transform([](const core::Tree& tree) {
      std::cout << tree.text("alerts", "Told") << tree.text("apps", "Value");
    });
  if (operation == "record") {
    monitor::Ledger ledger(file);
    for (const char* kind : {"address", "mount"})
      RETURN_IF_ERROR(ledger.record({argument, kind, "key", "", ""}));
    return {};
  }
  if (operation == "show-records") {
    HOLDFAST_TRY(const auto entries, monitor::read_ledger(file));
    for (const auto& entry : entries) std::cout << entry.resource << "-" << entry.kind << "\n";
    return {};
  }
  return fail(ErrorCode::invalid_argument, "Unknown operation " + operation);
}

}  // namespace
}  // namespace holdfast

int main(int argc, char** argv) {
  if (argc < 3) return 2;
  const auto done = holdfast::run(argv[1], argv[2], argc > 3 ? argv[3] : "");
  if (!done) std::cerr << done.error().text() << "\n";
  return done ? 0 : 1;
}
