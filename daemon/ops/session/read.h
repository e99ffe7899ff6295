// What a verb reads before it decides: the database, and a file that it was given.
#pragma once

#include <set>
#include <string>

#include "base/io/user_file.h"
#include "holdfast/client.h"
#include "model/database/tree.h"
#include "ops/session/context.h"

namespace holdfast::ops {

// The keys at and below `key`, as far as this user may read them; depth 1: down to its children, 0: all.
Result<core::Tree> read_database(client::Client& client, const std::string& key = {}, uint32_t depth = 0);
// Reads a text file, or standard input for "-". base/io/user_file.h has the limits.
Result<std::string> read_input(Context& context, const std::string& file, size_t bytes_max);

// A word that may be a secret: "-" is the first line of standard input that is not blank. No list of
// processes shows it.
Result<std::string> read_word(Context& context, const std::string& word);

// Leads `tree` back to how it was after update `sequence`: the configuration, or the keys of `applications`,
// at and below `key`. Fails with not_found unless this node knows that state exactly.
// `unknown_states` gets the deleted resources whose wanted state an earlier release did not record.
Status go_back(client::Client& client, uint64_t sequence, const std::string& key, bool applications,
               core::Tree* tree, std::set<std::string>* unknown_states = nullptr);

}  // namespace holdfast::ops
