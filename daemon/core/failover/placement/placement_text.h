// A placement question as text, for the history and for test cases:
//
// node-failure owner=n2 prefer=n1,n2 home=n3 enforced
// n1 groups=2 cpu=10 memory=40 pressure=3
// n2 down
// n3 not-possible=pg
// n4 out-of-reach=disk quarantined neighbour score=20="resource 'pg': replica is behind"
//
// The first line describes the group, and each further line a node, in order of id. Defaults are omitted. A
// word with characters other than letters, digits and "._-" is quoted, with backslash escapes.
#pragma once

#include <string>
#include <string_view>

#include "base/error.h"
#include "core/failover/placement/placement.h"

namespace holdfast::core {

std::string to_text(const PlacementQuestion& question);
// Assigns node ids in order from 1, since they only break ties. Returns invalid_argument for bad syntax.
Result<PlacementQuestion> parse_question(std::string_view text);

}  // namespace holdfast::core
