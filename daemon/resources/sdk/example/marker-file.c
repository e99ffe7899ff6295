/* An example of a resource type in C: a file that exists while the resource is online.
 *
 *   cp -r /usr/share/doc/holdfast/example . && make -C example && holdfast resource-type test
 * example/marker-file.so \
 *       --set Path=/tmp/marker
 *
 * docs/reference/plugin-sdk.md explains each entry point. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <holdfast/resource.h>

struct marker {
  const struct holdfast_host* host;
  char path[1024];
};

static int say(struct holdfast_answer* answer, int result, const char* what, const char* path, int error) {
  snprintf(answer->text, sizeof answer->text, "%s %.1024s: %s", what, path, strerror(error));
  return result;
}

static int open_marker(const struct holdfast_host* host, const struct holdfast_context* context,
                       void** instance, struct holdfast_answer* answer) {
  const char* path = "";
  for (size_t i = 0; i < context->parameters_size; ++i)
    if (strcmp(context->parameters[i].name, "Path") == 0) path = context->parameters[i].value;
  if (path[0] != '/' || strlen(path) >= sizeof((struct marker*)0)->path) {
    snprintf(answer->text, sizeof answer->text, "the property Path of resource '%s' must be an absolute path",
             context->resource);
    return HOLDFAST_INVALID_ARGUMENT;
  }
  struct marker* m = calloc(1, sizeof *m);
  if (m == NULL) return say(answer, HOLDFAST_INTERNAL, "Cannot allocate memory for", path, ENOMEM);
  m->host = host;
  strcpy(m->path, path);
  unlink(m->path); /* what an earlier life left */
  *instance = m;
  return HOLDFAST_OK;
}

static void close_marker(void* instance) {
  free(instance);
}

/* May be called twice, beside online, and on what never came online. */
static int terminate_marker(void* instance, struct holdfast_answer* answer) {
  const struct marker* m = instance;
  if (unlink(m->path) != 0 && errno != ENOENT)
    return say(answer, HOLDFAST_IO, "Cannot remove", m->path, errno);
  return HOLDFAST_OK;
}

static int online_marker(void* instance, const struct holdfast_context* context, int* event_fd,
                         struct holdfast_answer* answer) {
  const struct marker* m = instance;
  (void)context;
  (void)event_fd; /* none: looks_alive is polled */
  const int fd = open(m->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0) return say(answer, HOLDFAST_IO, "Cannot create", m->path, errno);
  close(fd);
  m->host->publish(m->host, "Path", m->path);
  return HOLDFAST_OK;
}

static int is_alive_marker(void* instance, struct holdfast_answer* answer) {
  const struct marker* m = instance;
  if (access(m->path, F_OK) != 0) return say(answer, HOLDFAST_IO, "Cannot find", m->path, errno);
  return HOLDFAST_OK;
}

extern const struct holdfast_plugin holdfast_resource_plugin;
const struct holdfast_plugin holdfast_resource_plugin = {
    .abi = HOLDFAST_RESOURCE_ABI,
    .size = sizeof(struct holdfast_plugin),
    .type = "marker-file",
    .description = "Keeps a file while the resource is online",
    .open = open_marker,
    .close = close_marker,
    .online = online_marker,
    .offline = terminate_marker,
    .terminate = terminate_marker,
    .looks_alive = is_alive_marker,
    .is_alive = is_alive_marker,
};
