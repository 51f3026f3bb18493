/*
 * Blocks each write to standard error for as long as the file QUORATE_TEST_HANGS exists, as a hanging disk does. It is
 * loaded into a process with LD_PRELOAD.
 */
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t write(int descriptor, const void *bytes, size_t length) {
  while (descriptor == 2 && access(getenv("QUORATE_TEST_HANGS"), F_OK) == 0) usleep(50000);
  return syscall(SYS_write, descriptor, bytes, length);
}
