/* Imposes rules of the macOS kernel on a process of Linux. apple_rules.py preloads it. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The default of net.inet.udp.maxdgram. */
enum { MOST_DATAGRAM_BYTES = 9216 };

/* macOS has no abstract sockets, so a named socket is a locked file. Each process sets the
 * variable, because tests remove those of seafoam from the environment of their children. */
__attribute__((constructor)) static void use_lock_files(void) {
  const char* directory = getenv("APPLE_RULES_DIR");
  if (directory)
    setenv("SEAFOAM_TEST_LOCK_DIR", directory, 1);
}

/* Returns the IPv4 address in host order, or 0 for another family. */
static in_addr_t ip_of(const struct sockaddr* address) {
  if (!address || address->sa_family != AF_INET)
    return 0;
  return ntohl(((const struct sockaddr_in*)address)->sin_addr.s_addr);
}

/* The interface lo0 has only one address of 127.0.0.0/8. */
static bool is_missing(const struct sockaddr* address) {
  in_addr_t ip = ip_of(address);
  return ip >> 24 == IN_LOOPBACKNET && ip != INADDR_LOOPBACK;
}

static int fail(int code) {
  errno = code;
  return -1;
}

int bind(int fd, const struct sockaddr* address, socklen_t length) {
  return is_missing(address) ? fail(EADDRNOTAVAIL) : (int)syscall(SYS_bind, fd, address, length);
}

int connect(int fd, const struct sockaddr* address, socklen_t length) {
  return is_missing(address) ? fail(ETIMEDOUT) : (int)syscall(SYS_connect, fd, address, length);
}

ssize_t sendto(int fd, const void* bytes, size_t count, int flags, const struct sockaddr* to,
               socklen_t length) {
  if (to && (to->sa_family == AF_INET || to->sa_family == AF_INET6)) {
    struct sockaddr_storage own = {0};
    socklen_t own_length = sizeof own;
    getsockname(fd, (struct sockaddr*)&own, &own_length);
    /* The bound address becomes the source, and no interface has a group (xnu, udp_output). */
    if (IN_MULTICAST(ip_of((struct sockaddr*)&own)))
      return fail(EADDRNOTAVAIL);
    if (count > MOST_DATAGRAM_BYTES)
      return fail(EMSGSIZE);
    if (is_missing(to))
      return (ssize_t)count;
  }
  return syscall(SYS_sendto, fd, bytes, count, flags, to, length);
}
