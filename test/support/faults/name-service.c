/*
 * A name service for names that end with ".quorate.test", loaded into a process with LD_PRELOAD. Each such name is
 * QUORATE_TEST_ADDRESS, unless the folder QUORATE_TEST_NAMES has one of these files:
 *
 *   NAME.absent   the name does not exist
 *   NAME.silent   a look-up blocks for as long as the file exists
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int is(const char *name, const char *fault) {
  char file[4096];
  snprintf(file, sizeof file, "%s/%s.%s", getenv("QUORATE_TEST_NAMES"), name, fault);
  return access(file, F_OK) == 0;
}

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found) {
  int (*real)(const char *, const char *, const struct addrinfo *, struct addrinfo **) = dlsym(RTLD_NEXT, "getaddrinfo");
  if (name == NULL || strstr(name, ".quorate.test") == NULL) return real(name, service, hints, found);
  while (is(name, "silent")) usleep(50000);
  if (is(name, "absent")) return EAI_NONAME;
  struct addrinfo tcp = {.ai_socktype = SOCK_STREAM};
  return real(getenv("QUORATE_TEST_ADDRESS"), service, &tcp, found);
}
