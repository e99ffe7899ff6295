// Preloaded into holdfast-witness. Delays each fdatasync() by the milliseconds in the file SYNC_DELAY_FILE,
// and then appends the time to the file SYNC_LOG_FILE.
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static FILE* open_named_by(const char* variable, const char* mode) {
  const char* path = getenv(variable);
  FILE* file = path == NULL ? NULL : fopen(path, mode);
  if (file == NULL) abort();
  return file;
}

int fdatasync(int fd) {
  char delay_ms[16] = "";
  FILE* delay = open_named_by("SYNC_DELAY_FILE", "re");
  if (fgets(delay_ms, sizeof delay_ms, delay) != NULL) usleep(strtoul(delay_ms, NULL, 10) * 1000);
  fclose(delay);
  if (syscall(SYS_fdatasync, fd) != 0) return -1;
  struct timespec now;
  clock_gettime(CLOCK_BOOTTIME, &now);
  FILE* log = open_named_by("SYNC_LOG_FILE", "ae");
  fprintf(log, "%lld.%09ld\n", (long long)now.tv_sec, now.tv_nsec);
  fclose(log);
  return 0;
}
