#include "frontends/cli/import/import_verb.h"

#include <filesystem>
#include <nlohmann/json.hpp>
#include <ostream>

#include "base/disk_identity.h"
#include "base/io/file_io.h"
#include "base/io/user_file.h"
#include "base/text/saved_text.h"
#include "base/text/shell_word.h"
#include "check/cluster/disk_argument.h"
#include "frontends/cli/import/host_storage.h"
#include "iscsi/block/disk_name.h"
#include "model/configuration/gap.h"
#include "ops/pacemaker/cib/values.h"
#include "ops/pacemaker/cib/xml.h"
#include "ops/session/output.h"
#include "storage/files/unpack.h"

namespace holdfast::cli {
namespace {

Result<pacemaker::ImportOptions> with_supplied_disks(const PacemakerOptions& options) {
  pacemaker::ImportOptions result = options.import;
  for (const auto& text : options.disks) {
    const size_t equals = text.find('=');
    auto disks = pacemaker::split_words(equals == std::string::npos ? "" : text.substr(equals + 1), ",");
    for (auto& name : disks)
      if (!name.starts_with('/') && !is_disk_identity(name)) name = disk::identify(name).value_or(name);
    const auto is_disk = [](const std::string& name) {
      return is_disk_identity(name) || is_disk_suffix(name) || name.starts_with("/dev/");
    };
    if (disks.empty() || !std::ranges::all_of(disks, is_disk))
      return fail(ErrorCode::invalid_argument,
                  "Cannot use --disk: expected ID=DISK, with an identity or a path below /dev", 0,
                  "Write for example: --disk volumes=/dev/disk/by-id/wwn-0x6001405…");
    std::ranges::copy(disks, std::back_inserter(result.disks[text.substr(0, equals)]));
  }
  return result;
}

// An archive from crm_report has a CIB for each node. As in Pacemaker, the highest version wins.
Result<UnpackedFile> read_cib(Context& context, const std::string& file, const std::string& source) {
  // An archive can be too large or damaged because of its other members.
  const auto with_hint = [&](Error error) {
    if (error.code == ErrorCode::invalid_argument)
      error.hint = fmt::format(
          "Import only the file cib.xml. Extract it from an archive with: tar -xvf {} --wildcards '*cib.xml'",
          file == "-" ? "ARCHIVE" : shell_word(file));
    return error;
  };
  auto bytes =
      file == "-" ? read_bytes(context.in, source, document_bytes_max) : read_bytes(file, document_bytes_max);
  if (!bytes) return fail(with_hint(bytes.error()));
  auto found = unpack(std::move(*bytes), "cib.xml", document_bytes_max);
  if (!found) return fail("Cannot read " + source, with_hint(found.error()));
  std::map<std::vector<uint64_t>, UnpackedFile> versions;
  for (UnpackedFile& cib : *found) {
    cib.path = in_one_line(to_utf8(cib.path));
    const std::string name = cib.path.empty() ? source : fmt::format("{}({})", source, cib.path);
    HOLDFAST_TRY(cib.content, text_of(std::move(cib.content), name));
    if (found->size() == 1) return std::move(cib);
    HOLDFAST_TRY(const auto root, pacemaker::parse_xml(cib.content, name));
    const auto counter = [&](const char* attribute) {
      return to_number<uint64_t>(root.get(attribute)).value_or(0);
    };
    versions.try_emplace({counter("admin_epoch"), counter("epoch"), counter("num_updates")}, std::move(cib));
  }
  if (versions.empty())
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot read {}: the archive has no file cib.xml", source), 0,
                "Save the CIB with: cibadmin --query >cib.xml");
  return std::move(versions.rbegin()->second);
}

Json import_json(const pacemaker::Import& result, const std::string& written) {
  Json items = Json::array();
  for (const auto& item : result.items)
    items.push_back({{"id", item.id},
                     {"kind", item.kind},
                     {"result", std::string(to_string(item.outcome))},
                     {"lossy", item.lossy},
                     {"accepted", item.accepted},
                     {"reasons", item.reasons}});
  return {{"done", !written.empty()},        {"file", to_utf8(written)},
          {"groups", result.groups},         {"items", items},
          {"unaccepted", result.unaccepted}, {"gaps", result.gaps},
          {"warnings", result.warnings},     {"general_differences", result.general_differences}};
}

void print_import(std::ostream& out, const pacemaker::Import& result, const std::string& written) {
  std::map<pacemaker::Outcome, size_t> counts;
  for (const auto& item : result.items) {
    ++counts[item.outcome];
    const char* loss = item.accepted ? " (loss accepted)" : " (LOSSY)";
    out << fmt::format("{:<8} {} {}{}\n", to_string(item.outcome), item.kind, in_one_line(item.id),
                       item.lossy ? loss : "");
    for (const auto& reason : item.reasons) out << "           " << in_one_line(reason) << "\n";
  }
  if (!result.general_differences.empty())
    out << "\nThese differences apply to every import, and are not losses:\n";
  for (const auto& difference : result.general_differences) out << "  - " << difference << "\n";
  std::string summary;
  for (const auto& [outcome, count] : counts)
    append_item(summary, ", ", fmt::format("{} {}", count, to_string(outcome)));
  out << (summary.empty() ? "There is nothing to import.\n" : "\nResult: " + summary + ".\n");
  for (const auto& warning : result.warnings) out << "Warning: " << in_one_line(warning) << "\n";
  if (!result.gaps.empty())
    out << fmt::format(
        "These values are marked {}, and apply refuses the file until you replace them: {}\n"
        "The comments in the file explain them. To find disks, import on the node that runs the group, or "
        "add: --disk ID=DISK\n",
        core::gap_mark, join(result.gaps));
  if (!written.empty())
    out << in_one_line(fmt::format("Wrote {0}. Check it with: holdfast apply --merge --dry-run {0}",
                                   shell_word(written)))
        << "\n";
}

Status write_import(const PacemakerOptions& options, const std::string& text) {
  constexpr mode_t only_owner = 0600;
  std::error_code ignored;
  const auto present = std::filesystem::symlink_status(options.output, ignored);
  if (!std::filesystem::exists(present)) return write_new_file(options.output, text, only_owner);
  if (!std::filesystem::is_regular_file(present) ||
      std::filesystem::equivalent(options.output, options.file, ignored))
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot write {}: the path is the input, or not a regular file", options.output),
                0, "Choose another file with --output");
  if (options.force) return replace_file(options.output, text, only_owner);
  return fail(ErrorCode::already_exists, fmt::format("Cannot write {}: the file exists", options.output), 0,
              "Choose another file with --output, or replace the file with --force");
}

Status check_losses(const pacemaker::Import& result, const std::string& file) {
  if (result.unaccepted.empty()) return {};
  return fail(ErrorCode::unsupported,
              fmt::format("Cannot import {}: the translation of {} of its items is lossy", file,
                          result.unaccepted.size()),
              0,
              "Read the items marked LOSSY. To accept their losses, add: --accept " +
                  shell_word(join(result.unaccepted, ",")));
}

}  // namespace

int import_pacemaker(Context& context, const PacemakerOptions& options) {
  auto wanted = with_supplied_disks(options);
  if (!wanted) return report(context, wanted.error(), exit_usage);
  for (auto& [id, disks] : wanted->disks)
    for (auto& name : disks)
      if (const int no = expand_disk_suffix(context, DiskAccess::read, &name)) return no;
  if (options.output == "-")
    return report(
        context,
        {ErrorCode::invalid_argument, 0, "Cannot write to standard output: the file may contain passwords",
         "Name a file with --output"},
        exit_usage);
  const std::string source = options.file == "-" ? "standard input" : options.file;
  const auto cib = read_cib(context, options.file, source);
  if (!cib) return report(context, cib.error());
  HostStorage storage(context.environment);
  auto result = pacemaker::import_cib(cib->content, source, *wanted, storage);
  if (!result) return report(context, result.error());
  if (!cib->path.empty())
    result->warnings.push_back(fmt::format(
        "The import uses {}, the newest CIB in the archive. The cluster may have changed since then.",
        cib->path));

  Status status = check_losses(*result, source);
  if (status && !options.dry_run) status = write_import(options, result->file);
  const std::string written = status && !options.dry_run ? options.output : "";
  if (context.json)
    print_json(context.out, import_json(*result, written));
  else
    print_import(context.out, *result, written);
  return status ? exit_ok : report(context, status.error());
}

}  // namespace holdfast::cli
