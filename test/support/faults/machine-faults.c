/*
 * Simulates faults of the machine below a process: its wall clock jumps, and its disk fails, blocks or loses data. It
 * is loaded into the process with LD_PRELOAD, and controlled by the test through a shared page (machine.ts writes it):
 *
 *   offset 0   8 bytes   nanoseconds that the wall clock is ahead
 *          8   4 bytes   0 syncs work, 1 they fail with EIO, 2 they do nothing and report success
 *         12   4 bytes   additional milliseconds for each sync
 *         16   4 bytes   the process is killed at this sync, counted from its start; 0 never
 *         20   4 bytes   0 killed before the sync, 1 right after it
 *         24   4 bytes   number of syncs that have begun; the only field that the process writes
 *         28   4 bytes   thousandths by which all clocks run faster; negative: slower
 *
 * Without a page, QUORATE_TEST_SYNC=lies skips every sync from the start, including those of O_DSYNC.
 *
 * The ledger contains the written length of each file at its last sync: device, inode and length, 8 bytes each. It is
 * used to simulate a power cut: everything after that length is removed.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

enum { SYNC_WORKS = 0, SYNC_FAILS = 1, SYNC_LIES = 2 };

struct orders {
  volatile int64_t clock_ahead_ns;
  volatile int32_t sync;
  volatile int32_t stall_ms;
  volatile int32_t dies_at;
  volatile int32_t dies_after;
  volatile int32_t begun;
  volatile int32_t faster;
};

static struct orders none;
static struct orders *orders = &none;
static int ledger = -1;

static int (*real_clock_gettime)(clockid_t, struct timespec *);
static int (*real_gettimeofday)(struct timeval *, void *);
static int (*real_fsync)(int);
static int (*real_fdatasync)(int);
static int (*real_open)(const char *, int, ...);

__attribute__((constructor)) static void begin(void) {
  real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
  real_gettimeofday = dlsym(RTLD_NEXT, "gettimeofday");
  real_fsync = dlsym(RTLD_NEXT, "fsync");
  real_fdatasync = dlsym(RTLD_NEXT, "fdatasync");
  const char *from_the_first = getenv("QUORATE_TEST_SYNC");
  if (from_the_first != NULL && strcmp(from_the_first, "lies") == 0) none.sync = SYNC_LIES;
  const char *page = getenv("QUORATE_TEST_MACHINE");
  int file = page == NULL ? -1 : open(page, O_RDWR | O_CLOEXEC);
  if (file >= 0) {
    void *shared = mmap(NULL, sizeof(struct orders), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (shared != MAP_FAILED) orders = shared;
    close(file);
  }
  orders->begun = 0;
  const char *path = getenv("QUORATE_TEST_LEDGER");
  if (path != NULL) ledger = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
}

/* What the clocks have gained so far. It is kept when the speed changes, because a monotonic clock never goes back. */
static pthread_mutex_t pace = PTHREAD_MUTEX_INITIALIZER;
static int64_t gained_ns, since_ns, faster_since;

static int64_t gain(void) {
  struct timespec at;
  real_clock_gettime(CLOCK_MONOTONIC, &at);
  int64_t now_ns = at.tv_sec * 1000000000LL + at.tv_nsec;
  pthread_mutex_lock(&pace);
  int64_t gained = gained_ns + (now_ns - since_ns) / 1000 * faster_since;
  if (orders->faster != faster_since) {
    gained_ns = gained;
    since_ns = now_ns;
    faster_since = orders->faster;
  }
  pthread_mutex_unlock(&pace);
  return gained;
}

static void move(int64_t *seconds, int64_t *nanoseconds, int64_t by_ns) {
  int64_t total = *nanoseconds + by_ns % 1000000000;
  *seconds += by_ns / 1000000000;
  if (total < 0) { total += 1000000000; *seconds -= 1; }
  if (total >= 1000000000) { total -= 1000000000; *seconds += 1; }
  *nanoseconds = total;
}

int clock_gettime(clockid_t clock, struct timespec *at) {
  /* If Node.js is a shared library, as conda's is, it reads the clock before the constructor above has run. */
  if (real_clock_gettime == NULL) return (int)syscall(SYS_clock_gettime, clock, at);
  int result = real_clock_gettime(clock, at);
  int wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  int monotonic = clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE || clock == CLOCK_BOOTTIME;
  if (result != 0 || (!wall && !monotonic)) return result;
  int64_t seconds = at->tv_sec, nanoseconds = at->tv_nsec;
  move(&seconds, &nanoseconds, gain() + (wall ? orders->clock_ahead_ns : 0));
  at->tv_sec = seconds;
  at->tv_nsec = nanoseconds;
  return 0;
}

int gettimeofday(struct timeval *restrict at, void *restrict zone) {
  if (real_gettimeofday == NULL) return (int)syscall(SYS_gettimeofday, at, zone);
  int result = real_gettimeofday(at, zone);
  if (result != 0) return result;
  int64_t seconds = at->tv_sec, nanoseconds = (int64_t)at->tv_usec * 1000;
  move(&seconds, &nanoseconds, gain() + orders->clock_ahead_ns);
  at->tv_sec = seconds;
  at->tv_usec = nanoseconds / 1000;
  return 0;
}

/* The first process of a container ignores its own signals. In that case it exits as if killed, without any cleanup. */
static void die(void) {
  kill(getpid(), SIGKILL);
  _exit(128 + SIGKILL);
}

/* LevelDB's write-ahead log has zeros after its writer's position, so later writes do not change its size. */
static int64_t written_bytes(int file, const struct stat *status) {
  off_t position = (fcntl(file, F_GETFL) & O_ACCMODE) == O_WRONLY ? lseek(file, 0, SEEK_CUR) : 0;
  return position > 0 ? position : status->st_size;
}

static int sync_file(int file, int (*real)(int)) {
  int dies = __atomic_add_fetch(&orders->begun, 1, __ATOMIC_SEQ_CST) == orders->dies_at;
  if (dies && !orders->dies_after) die();
  /* Sleep in steps, so that a long stall ends when the order is withdrawn. */
  for (int32_t slept_ms = 0, left_ms; (left_ms = orders->stall_ms - slept_ms) > 0; slept_ms += 100)
    usleep((useconds_t)(left_ms < 100 ? left_ms : 100) * 1000);
  if (orders->sync == SYNC_FAILS) { errno = EIO; return -1; }
  if (orders->sync == SYNC_LIES) return 0;
  struct stat before;
  int known = fstat(file, &before);
  int result = real(file);
  if (result == 0 && known == 0 && ledger >= 0) {
    int64_t line[3] = {(int64_t)before.st_dev, (int64_t)before.st_ino, written_bytes(file, &before)};
    if (write(ledger, line, sizeof line) != sizeof line) abort();
  }
  if (dies) die();
  return result;
}

int fsync(int file) { return sync_file(file, real_fsync); }
int fdatasync(int file) { return sync_file(file, real_fdatasync); }

/*
 * A file opened with O_DSYNC syncs on each write, without the two functions above. To skip these syncs, it is opened
 * without the flag.
 */
static int open_file(const char *path, int flags, mode_t mode) {
  if (real_open == NULL) real_open = dlsym(RTLD_NEXT, "open");
  return real_open(path, orders->sync == SYNC_LIES ? flags & ~O_SYNC : flags, mode);
}

static mode_t mode_of(int flags, va_list rest) {
  return flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, mode_t) : 0;
}

int open(const char *path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  mode_t mode = mode_of(flags, rest);
  va_end(rest);
  return open_file(path, flags, mode);
}

int open64(const char *path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  mode_t mode = mode_of(flags, rest);
  va_end(rest);
  return open_file(path, flags | O_LARGEFILE, mode);
}
