#include "base/process/locked_memory.h"

#include <link.h>
#include <malloc.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <span>

namespace holdfast {
namespace {

using Segment = ElfW(Phdr);

std::span<const Segment> segments_of(const dl_phdr_info& object) {
  return {object.dlpi_phdr, object.dlpi_phnum};
}

char* begin_of(const dl_phdr_info& object, const Segment& segment) {
  // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as numbers
  return reinterpret_cast<char*>(object.dlpi_addr + segment.p_vaddr);
}

// True if the loader has bound all symbols of the object without modifying a read-only page.
bool is_bound(const dl_phdr_info& object) {
  for (const Segment& segment : segments_of(object)) {
    if (segment.p_type != PT_DYNAMIC) continue;
    for (const auto* entry = reinterpret_cast<const ElfW(Dyn)*>(begin_of(object, segment));
         entry->d_tag != DT_NULL; ++entry)
      if (entry->d_tag == DT_FLAGS) return (entry->d_un.d_val & (DF_BIND_NOW | DF_TEXTREL)) == DF_BIND_NOW;
  }
  return false;
}

// Drops pages that only the loader needed, such as relocation tables and unused libraries, so that they are
// not locked. Pages that are used later come back from the page cache.
int drop_loaders_pages(dl_phdr_info* library, size_t, void*) {
  if (*library->dlpi_name == '\0' || !is_bound(*library)) return 0;
  const auto page = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  for (const Segment& segment : segments_of(*library))
    if (segment.p_type == PT_LOAD && (segment.p_flags & PF_W) == 0 && segment.p_vaddr % page == 0)
      madvise(begin_of(*library, segment), segment.p_filesz / page * page, MADV_DONTNEED);  // best effort
  return 0;
}

// The executable is the first object. The non-zero result stops the iteration before the libraries.
int read_in(dl_phdr_info* program, size_t, void* error) {
  for (const Segment& segment : segments_of(*program))
    if (segment.p_type == PT_LOAD && mlock(begin_of(*program, segment), segment.p_filesz) != 0)
      *static_cast<int*>(error) = errno;
  return 1;
}

}  // namespace

Status lock_memory() {
  // The heap cannot release locked pages, so large blocks get their own mappings. By default, glibc would
  // raise this threshold to the size of each large block that is freed.
  mallopt(M_MMAP_THRESHOLD, 128 << 10);
  dl_iterate_phdr(drop_loaders_pages, nullptr);
  int error = mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) == 0 ? 0 : errno;
  if (error == 0) dl_iterate_phdr(read_in, &error);
  if (error != 0) return fail(ErrorCode::permission, "Cannot lock memory", error);
  return {};
}

}  // namespace holdfast
