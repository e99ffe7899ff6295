#include "ops/report/report_nodes.h"

#include <filesystem>

#include "base/io/file_io.h"
#include "base/io/read_file.h"
#include "base/text/shell_word.h"
#include "ops/nodes/preflight.h"
#include "ops/report/report_parts.h"
#include "ops/session/files.h"

namespace holdfast::ops {
namespace {

// Each program in a report may take 20 s, and several may time out on a faulty node.
constexpr Duration report_limit = Duration::seconds(240), unpack_limit = Duration::seconds(60);

// A release without --around creates its usual report.
std::string report_script(const std::string& around) {
  const std::string plain = "holdfast report --output \"$made/report.tar.gz\"";
  return fmt::format(
      "made=$(mktemp -d) || exit 1; trap 'rm -rf \"$made\"' EXIT HUP TERM; {{ {}{}; }} >\"$made/said\" 2>&1; "
      "cat \"$made/report.tar.gz\" 2>/dev/null || {{ cat \"$made/said\"; exit 1; }}",
      around.empty() ? "" : plain + " --around " + shell_word(around) + " || ", plain);
}

Status unpack(const Context& context, const std::string& archive, const std::string& node,
              const std::string& folder) {
  const std::string file = folder + ".tar.gz";
  RETURN_IF_ERROR(write_new_file(file, archive, 0600));
  const auto done = context.environment.run(
      {"tar", "-C", folder, "--strip-components=1", "--no-same-owner", "-xzf", file}, unpack_limit);
  std::error_code ignored;  // The parent directory is removed later anyway.
  std::filesystem::remove(file, ignored);
  if (done.exit_code != 0)
    return fail(ErrorCode::corrupt, fmt::format("Cannot unpack the node's report: {}", done.output));
  // The file is missing if the ssh user may not read it.
  if (const auto config = load_node_config(folder + "/holdfast.toml"); config && config->node_name != node)
    return fail(ErrorCode::conflict, fmt::format("ssh connected to the wrong node, {}", config->node_name), 0,
                "Correct the address of the node in ~/.ssh/config");
  return {};
}

// Removes the contents of an unusable report.
void empty(const std::string& folder) {
  // The next report fails with an error if a file stays in its way.
  for (const auto& name : names_in(folder)) (void)remove_tree(folder + "/" + name);
}

}  // namespace

NodeReport collect_from_node(const Context& context, const Remote& remote, const std::string& node,
                             const std::string& folder, const std::string& around) {
  NodeReport out{node, {}, {}};
  const std::string own = folder + "/" + node;
  if (auto made = make_dir(own, 0700); !made) {
    out.missing.push_back({"", made.error().text()});
    return out;
  }
  const auto archive = remote.ask(node, report_script(around), report_limit);
  const Status unpacked = archive ? unpack(context, *archive, node, own) : fail(archive.error());
  if (unpacked) {
    out.parts = names_in(own);
    return out;
  }
  empty(own);
  Collection parts(context, own);
  parts.missing("", fmt::format("the node could not create its own report: {}", unpacked.error().text()));
  collect_from_service(connect_to(context, node), parts);
  parts.program("journal.txt", {"journalctl", "--no-pager", "-o", "short-precise", "-n", "20000",
                                "_SYSTEMD_UNIT=holdfastd.service", "HOLDFAST_ORIGIN=" + node});
  out.parts = parts.stored();
  out.missing = parts.missing();
  return out;
}

}  // namespace holdfast::ops
