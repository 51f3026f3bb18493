/*
 * Lists the system calls that a process makes on the files of one directory, and fails one of them. It is loaded with
 * LD_PRELOAD, but intercepts with seccomp (Linux 5.5), so it also sees the calls inside stdio, which LevelDB uses.
 *
 *   QUORATE_TEST_FILES   the directory
 *   QUORATE_TEST_TRACE   a file that gets one line for each call, such as "read:leveldb log/000003.log"
 *   QUORATE_TEST_FAULT   a file with "ERRNO SKIP COUNT GLOB": after SKIP calls whose line matches GLOB, the next COUNT
 *                        fail. ERRNO 0 kills the process instead. The file may appear while the process runs.
 *
 * ":leveldb" marks descriptors without close-on-exec, because Node.js always sets that flag. "!" marks an injected fault.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <fnmatch.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { NONE = -1, LINE_BYTES = 4096 };

/* `descriptor` and `path` are positions in the argument list. */
static const struct call { int number; const char *name; int descriptor, path; } CALLS[] = {
  {SYS_openat, "open", NONE, 1},      {SYS_close, "close", 0, NONE},       {SYS_mmap, "mmap", 4, NONE},
  {SYS_read, "read", 0, NONE},        {SYS_pread64, "read", 0, NONE},      {SYS_getdents64, "readdir", 0, NONE},
  {SYS_write, "write", 0, NONE},      {SYS_pwrite64, "write", 0, NONE},    {SYS_ftruncate, "truncate", 0, NONE},
  {SYS_sendfile, "write", 0, NONE},   {SYS_copy_file_range, "write", 2, NONE},
  {SYS_fsync, "sync", 0, NONE},       {SYS_fdatasync, "sync", 0, NONE},    {SYS_fcntl, "fcntl", 0, NONE},
  {SYS_statx, "stat", 0, 1},          {SYS_newfstatat, "stat", 0, 1},      {SYS_fstat, "stat", 0, NONE},
  {SYS_statfs, "statfs", NONE, 0},    {SYS_faccessat, "access", NONE, 1},  {SYS_mkdirat, "mkdir", NONE, 1},
  {SYS_renameat, "rename", NONE, 3},  {SYS_unlinkat, "unlink", NONE, 1},   {SYS_symlinkat, "symlink", NONE, 2},
  {SYS_fchmod, "chmod", 0, NONE},     {SYS_fchmodat, "chmod", NONE, 1},
#ifdef SYS_rename
  {SYS_stat, "stat", NONE, 0},        {SYS_access, "access", NONE, 0},     {SYS_mkdir, "mkdir", NONE, 0},
  {SYS_rename, "rename", NONE, 1},    {SYS_unlink, "unlink", NONE, 0},     {SYS_symlink, "symlink", NONE, 1},
  {SYS_rmdir, "unlink", NONE, 0},     {SYS_chmod, "chmod", NONE, 0},
#endif
};
#define CALL_COUNT (sizeof CALLS / sizeof *CALLS)

static const char *directory, *fault_file;
static int listener, trace;
static sem_t is_listening;

/* Writes the line for a call. Returns 0 if the call is about another file. */
static int describe(const struct seccomp_data *data, char *line) {
  const struct call *call = CALLS;
  while (call->number != data->nr) call++;
  const char *name = call->name, *path = call->path == NONE ? NULL : (const char *)data->args[call->path];
  char link[32], target[LINE_BYTES / 2] = "";
  int is_leveldb = 0;
  if (path == NULL || *path == 0) {
    int descriptor = call->descriptor == NONE ? NONE : (int)data->args[call->descriptor];
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    if (descriptor < 0 || readlink(link, target, sizeof target - 1) < 0) return 0;
    path = target;
    is_leveldb = fcntl(descriptor, F_GETFD) == 0;
  } else if (data->nr == SYS_openat) {
    is_leveldb = !(data->args[2] & O_CLOEXEC);
    if (data->args[2] & O_CREAT) name = "create";
  }
  size_t length = strlen(directory);
  if (strncmp(path, directory, length) != 0) return 0;
  return snprintf(line, LINE_BYTES, "%s%s %s", name, is_leveldb ? ":leveldb" : "", path[length] ? path + length + 1 : ".");
}

/* Returns the errno to inject into a call, or NONE. */
static int fault_for(const char *line) {
  static int matches;
  char text[LINE_BYTES] = "";
  int error, skip, count, glob, file = open(fault_file, O_RDONLY);
  if (file < 0) return NONE;
  ssize_t bytes = read(file, text, sizeof text - 1);
  close(file);
  if (bytes <= 0 || sscanf(text, "%d %d %d %n", &error, &skip, &count, &glob) != 3) return NONE;
  if (fnmatch(text + glob, line, 0) != 0) return NONE;
  matches++;
  return matches > skip && matches <= skip + count ? error : NONE;
}

/* Must not allocate: the thread that waits for the response may hold the lock of malloc. */
static void *supervise(void *unused) {
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, NULL);
  sem_wait(&is_listening);
  for (;;) {
    struct seccomp_notif request = {0};
    if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &request) != 0) continue;
    struct seccomp_notif_resp response = {.id = request.id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
    char line[LINE_BYTES], traced[LINE_BYTES + 2];
    if (describe(&request.data, line)) {
      int error = fault_for(line);
      if (write(trace, traced, sprintf(traced, "%s%s\n", error == NONE ? "" : "!", line)) < 0) abort();
      if (error == 0) kill(getpid(), SIGKILL);
      if (error != NONE) response = (struct seccomp_notif_resp){.id = request.id, .error = -error};
      /* Linux releases the descriptor even if close fails. */
      if (error != NONE && request.data.nr == SYS_close) close((int)request.data.args[0]);
    }
    ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
  }
  return unused;
}

__attribute__((constructor)) static void begin(void) {
  directory = getenv("QUORATE_TEST_FILES");
  fault_file = getenv("QUORATE_TEST_FAULT");
  trace = open(getenv("QUORATE_TEST_TRACE"), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
  /* Only threads that start later inherit the filter, so the supervisor's own calls are not intercepted. */
  pthread_t supervisor;
  sem_init(&is_listening, 0, 0);
  pthread_create(&supervisor, NULL, supervise, NULL);

  struct sock_filter filter[CALL_COUNT + 3] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr))};
  for (size_t at = 0; at < CALL_COUNT; at++)
    filter[at + 1] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, CALLS[at].number, CALL_COUNT - at, 0);
  filter[CALL_COUNT + 1] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
  filter[CALL_COUNT + 2] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF);
  struct sock_fprog program = {CALL_COUNT + 3, filter};
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  listener = (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &program);
  if (listener < 0) { perror("seccomp"); abort(); }
  sem_post(&is_listening);
}
