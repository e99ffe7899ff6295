#include "ops/session/read.h"

#include "base/text/pasted.h"
#include "base/text/saved_text.h"
#include "base/text/shell_word.h"
#include "model/configuration/past.h"
#include "ops/session/gaps.h"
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
  if (word != "-") return trim_pasted(word);
  HOLDFAST_TRY(const std::string text, read_input(context, word, small_file_bytes_max));
  const auto lines = nonblank_lines(text);
  if (lines.empty())
    return fail(ErrorCode::invalid_argument, "Cannot read the value: standard input is empty");
  return trim_pasted(lines.front().text);
}

Status go_back(client::Client& client, uint64_t sequence, const std::string& key, bool applications,
               core::Tree* tree, std::set<std::string>* unknown_states) {
  HOLDFAST_TRY(const auto status, client.overview(service_timeout));
  const auto refuse = [&](const std::string& cause, const std::string& hint) {
    return fail(ErrorCode::not_found, fmt::format("Cannot roll back to update {}: {}", sequence, cause), 0,
                hint);
  };
  if (sequence > status.quorum().last_sequence())
    return refuse(fmt::format("the newest update is {}", status.quorum().last_sequence()),
                  "List the updates with: holdfast log");
  const std::string elsewhere =
      other_node_hint(status, applications ? fmt::format("db rollback {} {}", shell_word(key), sequence)
                                           : fmt::format("rollback {}", sequence));
  api::HistoryRequest wanted;
  wanted.set_prefix(key);
  wanted.set_applications(applications);
  wanted.set_after(sequence);
  wanted.set_limit(1000);
  for (bool more = true; more;) {
    HOLDFAST_TRY(const auto history, client.history(wanted, service_timeout));
    if (history.since() > sequence)
      return refuse(fmt::format("the history of node '{}' is complete only from update {}",
                                status.node_name(), history.since()),
                    elsewhere);
    for (const auto& gap : gaps_of(history))
      if (gap.first() <= sequence && sequence < gap.last())
        return refuse(fmt::format("node '{}' was out of the cluster during updates {} to {}",
                                  status.node_name(), gap.first(), gap.last()),
                      elsewhere);
    for (const auto& update : history.updates()) {
      core::take_back(update, tree);
      for (const auto& change : update.changes())
        if (unknown_states != nullptr && core::lacks_wanted_state(change))
          unknown_states->insert(change.key().substr(change.key().find('/') + 1));
    }
    more = history.more();
    if (more) wanted.set_before(history.updates().rbegin()->sequence());
  }
  return {};
}

}  // namespace holdfast::ops
