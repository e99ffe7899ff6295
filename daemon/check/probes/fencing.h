// `holdfast-monitor --exercise QUESTION ANSWER`: this node's part when two nodes try the reservations of a
// disk. A process of its own: a command that hangs in the kernel hangs this one, and the disk stays reserved
// then.
#pragma once

#include <string>

namespace holdfast::monitor {

// QUESTION: a file with an Exercise. ANSWER gets a holdfast.api.Exercise.
int exercise_main(const std::string& question, const std::string& answer);

}  // namespace holdfast::monitor
