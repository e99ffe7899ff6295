// To free what another thread has allocated takes the lock of that thread's heap, which inherits no priority:
// a reader that is put aside while it has it would keep the heartbeats waiting until it runs again.
#pragma once

namespace holdfast {

// From now on the main thread, which calls this, shares its heap with no other thread. What crosses between
// it and them is freed by a thread of real-time priority, which no ordinary one puts aside.
void keep_to_own_heap();

// From now on large blocks come from the heaps too. mmap() and munmap() take a lock of the whole process,
// which inherits no priority either: the heartbeats would wait for whoever makes a large answer.
void keep_large_blocks();

}  // namespace holdfast
