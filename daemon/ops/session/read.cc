#include "ops/session/read.h"

#include "base/text/saved_text.h"
#include "model/configuration/past.h"
#include "ops/session/service.h"

namespace holdfast::ops {

Result<core::Tree> read_database(client::Client& client, const std::string& key, uint32_t depth) {
  HOLDFAST_TRY(const auto proto, client.read_tree(key, service_timeout, depth));
  core::Tree tree;
  RETURN_IF_ERROR(tree.load(proto));
  return tree;
}

Result<std::string> read_input(Context& context, const std::string& file, size_t bytes_max) {
  return file == "-" ? read_text(context.in, "standard input", bytes_max) : read_text(file, bytes_max);
}

Result<std::string> read_word(Context& context, const std::string& word) {
  if (word != "-") return word;
  HOLDFAST_TRY(const std::string text, read_input(context, word, small_file_bytes_max));
  const auto lines = nonblank_lines(text);
  if (lines.empty())
    return fail(ErrorCode::invalid_argument, "Cannot read the value: standard input is empty");
  return lines.front().text;
}

Status go_back(client::Client& client, uint64_t sequence, const std::string& key, bool applications,
               core::Tree* tree) {
  api::HistoryRequest wanted;
  wanted.set_prefix(key);
  wanted.set_applications(applications);
  wanted.set_after(sequence);
  wanted.set_limit(1000);
  for (bool more = true; more;) {
    HOLDFAST_TRY(const auto history, client.history(wanted, service_timeout));
    if (history.since() > sequence)
      return fail(ErrorCode::not_found,
                  fmt::format("Cannot roll back to update {}: the history of this node begins with update {}",
                              sequence, history.since()),
                  0, "Try another node, which may have a longer history: 'holdfast --node NAME …'");
    for (const auto& update : history.updates()) core::take_back(update, tree);
    more = history.more();
    if (more) wanted.set_before(history.updates().rbegin()->sequence());
  }
  return {};
}

}  // namespace holdfast::ops
