// `holdfast-monitor --look QUESTION ANSWER`: how this node sees the disks and networks that the cluster
// shares. A process of its own, which holds nothing and may be killed.
#pragma once

#include <string>

namespace holdfast::monitor {

// QUESTION: a file with a Look. A holdfast.api.Foresight is added to ANSWER, in pieces: what has been seen by
// then is there when this process is killed.
int look_main(const std::string& question, const std::string& answer);

}  // namespace holdfast::monitor
