// Freeing another thread's memory locks that thread's heap, and the lock does not inherit priority. A reader
// that is preempted while it holds the lock would delay the heartbeats.
#pragma once

namespace holdfast {

// Call on the main thread, which then shares its heap with no other thread. Memory that passes to or from the
// main thread is freed by a real-time thread, which ordinary threads cannot preempt.
void keep_to_own_heap();

// Allocates large blocks from the heaps too. mmap() and munmap() take a process-wide lock without priority
// inheritance, so a thread that builds a large response would delay the heartbeats.
void keep_large_blocks();

}  // namespace holdfast
