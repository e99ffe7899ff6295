// The spellings of a disk's World Wide Name (WWN). base/disk_identity.h defines an identity.
#pragma once

#include <set>
#include <string>

#include "base/error.h"

namespace holdfast::disk {

constexpr size_t suffix_digits_min = 6;

// Returns the identity for a whole WWN as udev, multipath, lsblk or an array prints it, or an empty string.
std::string parse_wwn(const std::string& text);
// Trims a typed disk name, and gives a WWN that starts with "naa." or "eui." the spelling of the kernel. Fails
// if that WWN has other characters or a wrong length. Returns an iSCSI URL unchanged.
Result<std::string> normalize_disk_name(const std::string& text);
// True if `text` has all digits of `identity`, without a prefix that names their type.
bool has_all_digits(const std::string& text, const std::string& identity);
// True for hexadecimal digits that are not a whole WWN.
bool is_wwn_suffix(const std::string& text);
// Returns the identity that a whole WWN or a suffix names. Fails with not_found, or with invalid_argument for
// a short or ambiguous suffix.
Result<std::string> match_disk(const std::string& text, const std::set<std::string>& identities);
// Returns the shortest suffix that match_disk() accepts for `identity`, or an empty string.
std::string shortest_suffix(const std::string& identity, const std::set<std::string>& identities);

}  // namespace holdfast::disk
