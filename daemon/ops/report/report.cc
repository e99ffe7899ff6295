#include "ops/report/report.h"

#include <sys/stat.h>
#include <unistd.h>

#include <ctime>
#include <filesystem>
#include <future>
#include <nlohmann/json.hpp>
#include <optional>
#include <ostream>
#include <sstream>

#include "base/io/file_io.h"
#include "base/version.h"
#include "ops/report/report_nodes.h"
#include "ops/report/report_parts.h"
#include "ops/session/files.h"
#include "ops/session/output.h"

namespace holdfast::ops {
namespace {

struct Contents {
  std::vector<std::string> parts;
  std::vector<std::pair<std::string, std::string>> missing;  // and why

  // `folder`: where they are, "n2/"; empty: beside the list.
  void add(const std::string& folder, const std::vector<std::string>& stored,
           const std::vector<std::pair<std::string, std::string>>& not_stored) {
    for (const auto& part : stored) parts.push_back(folder + part);
    for (const auto& [part, why] : not_stored) missing.push_back({folder + part, why});
  }
};

// When the failover was, as 'holdfast postmortem --list' names it: "web@20261220T020304". 0: this is no such
// id.
int64_t time_of_failover(const std::string& id) {
  const size_t at = id.rfind('@');
  tm utc{};
  const char* end = at == std::string::npos ? nullptr : strptime(id.c_str() + at + 1, "%Y%m%dT%H%M%S", &utc);
  return end != nullptr && *end == '\0' ? timegm(&utc) : 0;
}

Contents collect_all(Context& context, const CollectOptions& o, const std::string& folder) {
  Contents out;
  const auto config = load_node_config(context.config_path);
  const Remote remote(context, o.ssh);
  std::vector<std::future<NodeReport>> others;
  if (o.all_nodes && config)
    for (const auto& peer : known_peers(*config))
      others.push_back(std::async(std::launch::async, [&, name = peer.name] {
        return collect_from_node(context, remote, name, folder, o.around);
      }));
  const std::string own = o.all_nodes && config ? config->node_name + "/" : "";
  if (auto made = make_dir(folder + "/" + own, 0700); !made)
    out.missing.push_back({own, made.error().text()});
  Collection parts(context, folder + "/" + own);
  collect_here(context, time_of_failover(o.around), parts);
  out.add(own, parts.stored(), parts.missing());
  for (auto& other : others) {
    const NodeReport found = other.get();
    out.add(found.node + "/", found.parts, found.missing);
  }
  if (o.all_nodes && !config) out.missing.push_back({"other nodes", config.error().text()});
  return out;
}

void write_contents(const Context& context, const std::string& folder, const std::string& when,
                    Contents* all) {
  std::ostringstream text;
  text << fmt::format("Holdfast report, created {} with holdfast {}\n\nContents:\n", when, version_text());
  for (const auto& part : all->parts) text << "  " << part << "\n";
  text << "\nMissing:\n";
  for (const auto& [part, why] : all->missing) text << "  " << part << ": " << why << "\n";
  Collection list(context, folder);
  list.text("CONTENTS.txt", text.str());
  all->add("", list.stored(), list.missing());
}

std::optional<Error> time_unit_error(const CollectOptions& o) {
  if (!o.around.empty() && time_of_failover(o.around) == 0)
    return Error{
        ErrorCode::invalid_argument, 0,
        fmt::format("Cannot use --around '{}': expected a failover id such as web@20261220T020304", o.around),
        "List the ids with: holdfast postmortem --list"};
  if (!o.ssh.empty() && !o.all_nodes)
    return Error{ErrorCode::invalid_argument, 0, "Cannot use --ssh for a report of this node alone",
                 "Add --all-nodes"};
  return std::nullopt;
}

}  // namespace

int collect_report(Context& context, const CollectOptions& o) {
  const auto refuse = [&](const Error& error) { return report(context, error); };
  if (const auto slip = time_unit_error(o)) return report(context, *slip, exit_usage);
  const auto config = load_node_config(context.config_path);
  const std::string when = format_utc(context.environment.unix_time());
  const std::string of = !config ? "node" : o.all_nodes ? config->cluster_name : config->node_name;
  const std::string name = "holdfast-report-" + of + "-" + when;
  const std::string output = o.output.empty() ? name + ".tar.gz" : o.output;
  if (exists(output))
    return refuse({ErrorCode::already_exists, 0,
                   fmt::format("Cannot write the report: {} already exists", output),
                   "Choose another name with --output"});
  const char* tmp = getenv("TMPDIR");
  std::string scratch = std::string(tmp && *tmp ? tmp : "/tmp") + "/holdfast-report-XXXXXX";
  if (!mkdtemp(scratch.data()))
    return refuse({ErrorCode::io, errno, fmt::format("Cannot create the temporary directory {}", scratch),
                   "Set TMPDIR to a writable directory"});
  const std::string folder = scratch + "/" + name;
  const Status made = make_dir(folder, 0700);
  Contents all = collect_all(context, o, folder);
  write_contents(context, folder, when, &all);
  // Made beside its place, mode 0600: the report says much about the host.
  umask(0077);
  const auto packed = context.environment.run(
      {"tar", "-C", scratch, "-czf", std::filesystem::absolute(output).string(), name},
      Duration::seconds(120));
  if (const Status removed = remove_tree(scratch); !removed)
    context.err << "holdfast: " << removed.error().text() << "\n";
  if (!made) return refuse(made.error());
  if (packed.exit_code != 0)
    return refuse({ErrorCode::io, 0, fmt::format("Cannot write {}: {}", output, packed.output), ""});
  if (context.json) {
    Json missing = Json::array();
    for (const auto& [part, why] : all.missing) missing.push_back({{"part", part}, {"reason", why}});
    print_json(context.out, Json{{"report", output}, {"parts", all.parts}, {"missing", missing}});
    return exit_ok;
  }
  context.out << output << "\n";
  for (const auto& [part, why] : all.missing)
    context.err << fmt::format("holdfast: not in the report: {}\n", cut(in_one_line(part + ": " + why), 200));
  return exit_ok;
}

}  // namespace holdfast::ops
