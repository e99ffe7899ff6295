#include "base/locked_memory.h"

#include <link.h>
#include <malloc.h>
#include <sys/mman.h>

#include <cerrno>
#include <span>

namespace holdfast {
namespace {

// Called for the program, which comes first; a result other than 0 leaves out the libraries.
int read_in(dl_phdr_info* program, size_t, void* error) {
  for (const auto& segment : std::span(program->dlpi_phdr, program->dlpi_phnum)) {
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as numbers
    const auto* begin = reinterpret_cast<const void*>(program->dlpi_addr + segment.p_vaddr);
    if (segment.p_type == PT_LOAD && mlock(begin, segment.p_filesz) != 0) *static_cast<int*>(error) = errno;
  }
  return 1;
}

}  // namespace

Status lock_memory() {
  // A heap cannot give locked pages back, so what is large gets a mapping of its own. Left to itself glibc
  // raises this limit to the size of each such block that is freed.
  mallopt(M_MMAP_THRESHOLD, 128 << 10);
  int error = mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) == 0 ? 0 : errno;
  if (error == 0) dl_iterate_phdr(read_in, &error);
  if (error != 0) return fail(ErrorCode::permission, "memory cannot be locked", error);
  return {};
}

}  // namespace holdfast
