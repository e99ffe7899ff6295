// A placement question as text, for people, for the record of past decisions and for the corpus of cases:
//
//   node-failure owner=n2 prefer=n1,n2 home=n3 enforced
//   n1 groups=2 cpu=10 memory=40 pressure=3
//   n2 down
//   n3 not-possible=pg
//   n4 out-of-reach=disk quarantined neighbour score=20="resource 'pg': replica is behind"
//
// One line for the group, then one for each node in order of id. What is 0, none or usual is left out. A word
// with other characters than letters, digits and "._-" stands in double quotes, with \ before " and \.
#pragma once

#include <string>
#include <string_view>

#include "base/error.h"
#include "core/failover/placement/placement.h"

namespace holdfast::core {

std::string to_text(const PlacementQuestion& question);
// Ids are given in order, from 1: they only break ties. invalid_argument names the line and the word.
Result<PlacementQuestion> parse_question(std::string_view text);

}  // namespace holdfast::core
