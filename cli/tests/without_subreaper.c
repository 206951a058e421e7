/* Runs a command in which the calls by which Linux tracks orphans fail, as in older versions of
 * gVisor, or do nothing. */

#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define SKIP_UNLESS(value, count) BPF_JUMP(BPF_JMP | BPF_JEQ, value, 0, count)
#define RETURN(error, call, index, value)                                                          \
  LOAD(nr), SKIP_UNLESS(call, 3), LOAD(args[index]), SKIP_UNLESS(value, 1),                        \
      BPF_STMT(BPF_RET, SECCOMP_RET_ERRNO | (error))

int main(int argc, char** argv) {
  struct sock_filter rules[] = {
      RETURN(EINVAL, SYS_prctl, 0, PR_SET_CHILD_SUBREAPER),
      RETURN(0, SYS_prctl, 0, PR_SET_PDEATHSIG),
      RETURN(0, SYS_fcntl, 1, F_SETOWN), /* the tripwire */
      BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW),
  };
  struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
  if (argc > 1 && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
      prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0) {
    execv(argv[1], argv + 1);
  }
  perror("without_subreaper");
  return 1;
}
