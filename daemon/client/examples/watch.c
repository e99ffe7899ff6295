/* Tells of every change at and below a key, from the event loop of the application. When the node that it
 * asks dies, it goes on with another one. Build: cc watch.c $(pkg-config --cflags --libs holdfast) */
#include <holdfast/cluster.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

/* Until the stream breaks. */
static void watch(holdfast_client* cluster) {
  for (;;) {
    struct pollfd wait = {holdfast_descriptor(cluster), POLLIN, 0};
    poll(&wait, 1, -1);
    holdfast_error error;
    holdfast_event event;
    int came;
    while ((came = holdfast_next_event(cluster, &event, 0, &error)) == 1) {
      if (event.dropped)
        printf("%llu changes were lost: read the keys again\n", (unsigned long long)event.dropped);
      printf("%s %s: %s -> %s\n", event.object, event.value_name, event.old_value, event.new_value);
      fflush(stdout);
    }
    if (came < 0) {
      fprintf(stderr, "%s\n", error.message);
      return;
    }
  }
}

int main(int argc, char** argv) {
  const char* keys[] = {argc > 1 ? argv[1] : "apps", NULL};
  for (int before = 0;; before = 1) {
    holdfast_error error;
    holdfast_client* cluster = holdfast_connect_anywhere("watch", NULL, 10000, &error);
    if (!cluster || holdfast_subscribe(cluster, NULL, NULL, keys, 0, &error) != 0) {
      fprintf(stderr, "%s\n%s\n", error.message, error.hint);
      holdfast_close(cluster);
      if (!before) return 1;
      sleep(1);
      continue;
    }
    const char* node = holdfast_node(cluster);
    printf("watching %s%s%s%s\n", keys[0], *node ? " through " : "", node,
           before ? ": read the keys again" : "");
    fflush(stdout);
    watch(cluster);
    holdfast_close(cluster);
  }
}
