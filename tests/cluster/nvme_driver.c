// Takes the place of the kernel's NVMe driver in nvme_nodes.py. It is preloaded, and passes the NVMe ioctls
// to the socket /dev/nvme-target, as the host that the link /dev/nvme-host names.
#define _GNU_SOURCE
#include <errno.h>
#include <linux/ioctl.h>
#include <linux/nvme_ioctl.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

// The number at the end of /dev/nvme0nN.
static int namespace_of(int fd) {
  char link[32], device[64] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  return readlink(link, device, sizeof device - 1) < 0 ? -1 : atoi(strrchr(device, 'n') + 1);
}

static int pass_on(const struct nvme_passthru_cmd* command, uint8_t is_admin) {
  struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = "/dev/nvme-target"};
  char host[36];
  if (readlink("/dev/nvme-host", host, sizeof host) != sizeof host) return -1;
  void* data = (void*)(uintptr_t)command->addr;
  const int sends = command->opcode & 1;
  struct iovec request[] = {
      {host, sizeof host}, {&is_admin, 1}, {(void*)command, 64}, {data, sends ? command->data_len : 0}};
  uint16_t status = 0;
  struct iovec answer[] = {{&status, sizeof status}, {data, sends ? 0 : command->data_len}};
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int answered = connect(fd, (struct sockaddr*)&address, sizeof address) == 0 &&
                       sendmsg(fd, &(struct msghdr){.msg_iov = request, .msg_iovlen = 4}, MSG_NOSIGNAL) > 0 &&
                       recvmsg(fd, &(struct msghdr){.msg_iov = answer, .msg_iovlen = 2}, MSG_WAITALL) > 0;
  close(fd);
  errno = EINTR;
  return answered ? status : -1;
}

int ioctl(int fd, unsigned long request, ...) {
  va_list arguments;
  va_start(arguments, request);
  void* argument = va_arg(arguments, void*);
  va_end(arguments);
  if (request == NVME_IOCTL_ID) return namespace_of(fd);
  if (request == NVME_IOCTL_ADMIN_CMD || request == NVME_IOCTL_IO_CMD)
    return pass_on(argument, request == NVME_IOCTL_ADMIN_CMD);
  return (int)syscall(SYS_ioctl, fd, request, argument);
}
