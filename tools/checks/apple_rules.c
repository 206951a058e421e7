/* Imposes rules of the macOS kernel on a process of Linux. apple_rules.py preloads it. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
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

/* Since macOS 27, the table of all sockets shows a process only its own. Here, that table is
 * sock_diag(7). The sockets of other processes are left to the functions of libproc.h below. */

/* Returns the inode of a descriptor of a process, or 0 unless it is a socket. */
static unsigned long socket_inode(int process, int descriptor) {
  char path[64], target[64] = {0};
  unsigned long inode;
  snprintf(path, sizeof path, "/proc/%d/fd/%d", process, descriptor);
  bool is_read = readlink(path, target, sizeof target - 1) > 0;
  return is_read && sscanf(target, "socket:[%lu]", &inode) == 1 ? inode : 0;
}

static DIR* open_descriptors(int process) {
  char path[64];
  snprintf(path, sizeof path, "/proc/%d/fd", process);
  return opendir(path);
}

/* Returns the next name in a directory that is a number. At the end, closes it and returns -1. */
static int next_number(DIR* directory) {
  if (!directory)
    return -1;
  for (struct dirent* entry; (entry = readdir(directory));) {
    if (entry->d_name[0] >= '0' && entry->d_name[0] <= '9')
      return atoi(entry->d_name);
  }
  closedir(directory);
  return -1;
}

static bool is_own_socket(unsigned long inode) {
  bool is_own = false;
  DIR* descriptors = open_descriptors(getpid());
  for (int number; (number = next_number(descriptors)) >= 0;)
    is_own |= socket_inode(getpid(), number) == inode;
  return is_own;
}

static int socket_option(int fd, int name) {
  int value = -1;
  getsockopt(fd, SOL_SOCKET, name, &value, &(socklen_t){sizeof value});
  return value;
}

ssize_t recv(int fd, void* bytes, size_t capacity, int flags) {
  struct {
    struct nlmsghdr header;
    union {
      struct inet_diag_msg socket;
      int error;
    };
  }* response = bytes;
  ssize_t count = syscall(SYS_recvfrom, fd, bytes, capacity, flags, NULL, NULL);
  if (count >= (ssize_t)sizeof *response && socket_option(fd, SO_DOMAIN) == AF_NETLINK &&
      socket_option(fd, SO_PROTOCOL) == NETLINK_SOCK_DIAG &&
      response->header.nlmsg_type != NLMSG_ERROR && !is_own_socket(response->socket.idiag_inode)) {
    response->header.nlmsg_type = NLMSG_ERROR;
    response->error = -ENOENT;
  }
  return count;
}

/* The parts of libproc.h that seafoam calls. Each function returns the number of bytes that it has
 * written, or without a buffer that it needs, or 0 after an error. */

enum { PROC_UID_ONLY = 4, PROC_PIDLISTFDS = 1, PROC_PIDFDSOCKETINFO = 3 };
enum { PROX_FDTYPE_VNODE = 1, PROX_FDTYPE_SOCKET = 2 };

/* Adds an item to a list unless that is full, and returns the new size of the list. */
static int append(void* list, int capacity, int size, const void* item, int item_size) {
  if (list && size + item_size > capacity)
    return size;
  if (list)
    memcpy((char*)list + size, item, (size_t)item_size);
  return size + item_size;
}

/* A socket in the tables of Linux. The addresses have the form of sys/proc_info.h. */
struct row {
  unsigned long inode;
  bool is_tcp, is_ipv6, is_listening;
  uint32_t ip[2][4]; /* local and remote */
  unsigned port[2];
};

/* The tables are slow to read, so a search reads them once, when it lists the processes. */
static __thread struct row* rows;
static __thread size_t row_count;

static void read_rows(const char* path, bool is_tcp, bool is_ipv6) {
  enum { LINUX_LISTEN = 10 };
  FILE* table = fopen(path, "re");
  char line[256], ip[2][33];
  while (table && fgets(line, sizeof line, table)) {
    struct row row = {.is_tcp = is_tcp, .is_ipv6 = is_ipv6};
    unsigned state;
    if (sscanf(line, "%*d: %32[^:]:%x %32[^:]:%x %x %*s %*s %*s %*s %*s %lu", ip[0], &row.port[0],
               ip[1], &row.port[1], &state, &row.inode) != 6)
      continue;
    row.is_listening = state == LINUX_LISTEN;
    for (int end = 0; end < 2; end++) {
      uint32_t* words = row.ip[end];
      sscanf(ip[end], "%8x%8x%8x%8x", &words[is_ipv6 ? 0 : 3], &words[1], &words[2], &words[3]);
    }
    rows = reallocarray(rows, row_count + 1, sizeof row);
    rows[row_count++] = row;
  }
  if (table)
    fclose(table);
}

int proc_listpids(uint32_t type, uint32_t user, void* list, int capacity) {
  if (type != PROC_UID_ONLY)
    abort();
  if (list) {
    row_count = 0;
    read_rows("/proc/self/net/tcp", true, false);
    read_rows("/proc/self/net/tcp6", true, true);
    read_rows("/proc/self/net/udp", false, false);
    read_rows("/proc/self/net/udp6", false, true);
  }
  int size = 0;
  DIR* processes = opendir("/proc");
  for (int process; (process = next_number(processes)) >= 0;) {
    char path[64];
    struct stat status;
    snprintf(path, sizeof path, "/proc/%d", process);
    if (stat(path, &status) == 0 && status.st_uid == user)
      size = append(list, capacity, size, &process, sizeof process);
  }
  return size;
}

int proc_pidinfo(int process, int flavor, uint64_t argument, void* list, int capacity) {
  if (flavor != PROC_PIDLISTFDS || argument != 0)
    abort();
  int size = 0;
  DIR* descriptors = open_descriptors(process);
  for (int number; (number = next_number(descriptors)) >= 0;) {
    bool is_socket = list && socket_inode(process, number);
    int32_t item[] = {number, is_socket ? PROX_FDTYPE_SOCKET : PROX_FDTYPE_VNODE};
    size = append(list, capacity, size, item, sizeof item);
  }
  return size;
}

int proc_pidfdinfo(int process, int descriptor, int flavor, void* info, int capacity) {
  /* The size of socket_fdinfo, and the offsets of its fields, in units of 4 bytes. */
  enum { WORDS = 198, PROTOCOL = 45, KIND = 64, REMOTE_PORT = 66, LOCAL_PORT = 67, VERSIONS = 72 };
  enum { REMOTE_IP = 74, LOCAL_IP = 78, TCP_STATE = 86 };
  enum { SOCKINFO_IN = 1, SOCKINFO_TCP = 2, INI_IPV4 = 1, INI_IPV6 = 2 };
  enum { TSI_S_LISTEN = 1, TSI_S_ESTABLISHED = 4 };
  uint32_t words[WORDS] = {0};
  if (flavor != PROC_PIDFDSOCKETINFO || capacity < (int)sizeof words)
    abort();
  unsigned long inode = socket_inode(process, descriptor);
  if (inode == 0)
    return 0;
  for (const struct row* row = rows; row < rows + row_count; row++) {
    if (row->inode != inode)
      continue;
    words[PROTOCOL] = row->is_tcp ? IPPROTO_TCP : IPPROTO_UDP;
    words[KIND] = row->is_tcp ? SOCKINFO_TCP : SOCKINFO_IN;
    words[LOCAL_PORT] = htons((uint16_t)row->port[0]);
    words[REMOTE_PORT] = htons((uint16_t)row->port[1]);
    words[VERSIONS] = row->is_ipv6 ? INI_IPV6 : INI_IPV4;
    memcpy(&words[LOCAL_IP], row->ip[0], sizeof row->ip[0]);
    memcpy(&words[REMOTE_IP], row->ip[1], sizeof row->ip[1]);
    if (row->is_tcp)
      words[TCP_STATE] = row->is_listening ? TSI_S_LISTEN : TSI_S_ESTABLISHED;
  }
  memcpy(info, words, sizeof words);
  return sizeof words;
}
