// Preloaded, it imitates a sandbox: CONFINED=gvisor reports every file system as 9P, and
// CONFINED=systemd rejects Unix sockets, as RestrictAddressFamilies=AF_INET AF_INET6 does.
#define _GNU_SOURCE
#include <errno.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <unistd.h>

static int is_confined_by(const char* sandbox) {
  const char* chosen = getenv("CONFINED");
  return chosen && strcmp(chosen, sandbox) == 0;
}

int statfs(const char* path, struct statfs* found) {
  int result = (int)syscall(SYS_statfs, path, found);
  if (result == 0 && is_confined_by("gvisor")) {
    found->f_type = V9FS_MAGIC;
  }
  return result;
}

int socket(int family, int type, int protocol) {
  if (family == AF_UNIX && is_confined_by("systemd")) {
    errno = EAFNOSUPPORT;
    return -1;
  }
  return (int)syscall(SYS_socket, family, type, protocol);
}
