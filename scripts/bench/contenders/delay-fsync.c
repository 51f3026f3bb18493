/*
 * Usage: delay-fsync FILE PROGRAM [ARGUMENT...]
 *
 * Runs PROGRAM, and delays each of its fsync and fdatasync calls by the number of milliseconds in FILE, which may appear
 * or change at any time. It uses seccomp (Linux 5.19), because Go programs bypass LD_PRELOAD, and an attached strace
 * would slow down all other system calls too.
 */
#define _GNU_SOURCE
#include <err.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

static int listener;

struct call { __u64 id; int delay_ms; };

static int read_delay_ms(const char *path) {
  int delay_ms;
  FILE *file = fopen(path, "r");
  if (file == NULL) return 0;
  if (fscanf(file, "%d", &delay_ms) != 1) delay_ms = 0;
  fclose(file);
  return delay_ms;
}

static void *resume(void *argument) {
  struct call *call = argument;
  if (call->delay_ms > 0) usleep(1000 * call->delay_ms);
  struct seccomp_notif_resp response = {.id = call->id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
  ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
  free(call);
  return NULL;
}

/* Each delayed call gets its own thread, so that concurrent calls do not wait for each other. */
static void supervise(const char *path) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  for (;;) {
    struct seccomp_notif request = {0};
    if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &request) != 0) continue;
    struct call *call = malloc(sizeof *call);
    *call = (struct call){request.id, read_delay_ms(path)};
    pthread_t thread;
    if (call->delay_ms > 0 && pthread_create(&thread, NULL, resume, call) == 0) pthread_detach(thread);
    else resume(call);
  }
}

int main(int count, char **arguments) {
  if (count < 3) errx(2, "usage: delay-fsync FILE PROGRAM [ARGUMENT...]");
  struct sock_filter filter[] = {
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
  };
  struct sock_fprog program = {sizeof filter / sizeof *filter, filter};
  /* Without WAIT_KILLABLE_RECV, any signal would restart the call and its delay. */
  int flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  listener = (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &program);
  if (listener < 0) err(1, "seccomp");
  /* The child is the supervisor, so that PROGRAM keeps the process id that the caller knows. */
  pid_t child = fork();
  if (child < 0) err(1, "fork");
  if (child == 0) supervise(arguments[1]);
  execvp(arguments[2], arguments + 2);
  err(1, "%s", arguments[2]);
}
