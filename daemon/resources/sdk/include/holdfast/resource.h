/* The resource plug-in interface of Holdfast, version 1. Plain C: a plug-in may be written in any language.
 *
 * A plug-in is a shared object `<type>.so` in a plug-in directory that exports one data symbol,
 *     const struct holdfast_plugin holdfast_resource_plugin;
 * The monitor reads `abi` and `size` before it calls anything, so that a plug-in of another version is
 * refused with a sentence instead of a crash. A plug-in shares the monitor's process: when it crashes, or a
 * call does not return for DeadlockTimeout, the monitor ends with everything that it had online, and the
 * resource gets a monitor of its own from then on. Put risky work into a child process.
 *
 * Threads. For one instance at most one of open, online, offline, looks_alive, is_alive, review, control and
 * close runs at a time. `terminate`, `hold` and `release` come from another thread and may run beside any of
 * them (but not beside each other): lock what they share. A terminate may even run just before the online
 * that it overtakes begins: let online look at host->cancelled, and never reset a flag of its own that
 * terminate set. Different instances are called in parallel.
 *
 * Time. Calls may block: each instance has a thread of its own. looks_alive should answer within 5 ms,
 * is_alive within 300 ms, terminate within 1 s. online and offline must report progress (host->progress) more
 * often than PendingTimeout, otherwise the monitor terminates the resource.
 *
 * Results. Every entry point returns HOLDFAST_OK, HOLDFAST_PENDING (where stated) or an error
 * code, and writes a sentence for people into answer->text: what failed, on which object, why, what to do
 * next.
 */
#ifndef HOLDFAST_RESOURCE_H
#define HOLDFAST_RESOURCE_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define HOLDFAST_RESOURCE_ABI 1u
#define HOLDFAST_PLUGIN_SYMBOL "holdfast_resource_plugin"
#define HOLDFAST_ANSWER_MAX 2048

/* Results. Positive values are the project's error codes (base/error.h has the same numbers). */
enum {
  HOLDFAST_PENDING = -1, /* goes on in the background; host->complete says how it ended */
  HOLDFAST_OK = 0,
  HOLDFAST_INVALID_ARGUMENT = 1,
  HOLDFAST_NOT_FOUND = 2,
  HOLDFAST_ALREADY_EXISTS = 3,
  HOLDFAST_CONFLICT = 4,
  HOLDFAST_UNREACHABLE = 5,
  HOLDFAST_TIMEOUT = 6,
  HOLDFAST_UNSUPPORTED = 9,
  HOLDFAST_CORRUPT = 10,
  HOLDFAST_FOREIGN = 11,
  HOLDFAST_PERMISSION = 12,
  HOLDFAST_BUSY = 14,
  HOLDFAST_IO = 18,
  HOLDFAST_INTERNAL = 19,
  HOLDFAST_CANCELLED = 20
};

/* Properties of a type. */
enum {
  /* No reservation guards what this type brings up (addresses, programs): when the node's working lease
   * lapses the monitor calls `hold`, and `release` when a grant returns. Such a type must have both entry
   * points. */
  HOLDFAST_UNGUARDED = 1u << 0
};

/* A private property of the resource: a text, or a list of texts when `list_size` > 0. */
struct holdfast_parameter {
  const char* name;
  const char* value;
  const char* const* list;
  size_t list_size;
};

/* What a resource that this one depends on has published, such as "Device" of a physical-disk. */
struct holdfast_provided {
  const char* resource;
  const char* type; /* may be empty */
  const char* name;
  const char* value;
};

/* Handed to open and online; valid only during the call. */
struct holdfast_context {
  uint32_t size; /* sizeof of the monitor's version; fields beyond it do not exist */
  uint32_t node_id;
  const char* resource;
  const char* node_name;
  const char* cluster_name;
  const char* cluster_id;
  const struct holdfast_parameter* parameters;
  size_t parameters_size;
  const struct holdfast_provided* provided;
  size_t provided_size;
  uint64_t generation;           /* ownership generation of the group; 0 in open */
  uint64_t reservation_key;      /* our key for this generation; 0 = none */
  uint64_t victim_key;           /* the previous owner's key; 0 = none */
  uint64_t deadline_boottime_ns; /* do nothing irrevocable after this time; 0 = no limit */
  uint64_t gate_token;           /* of the node's grant of write gates; 0 = its kernel has none */
  uint32_t handed_over; /* not 0: the last owner had it online and has ended it; nobody else has it */
};

/* Where an entry point puts what it has to say. Zeroed before each call. */
struct holdfast_answer {
  char text[HOLDFAST_ANSWER_MAX]; /* NUL-terminated UTF-8 */
  int dirty; /* offline, terminate: ended by force, or something is left; `text` says what */
};

/* Services of the monitor for one instance. Every function may be called from any thread until `close`
 * returns. */
struct holdfast_host {
  uint32_t size;
  void* opaque; /* the monitor's */

  /* The pending online or offline makes progress; restarts PendingTimeout. `text` may be NULL. */
  void (*progress)(const struct holdfast_host*, const char* text);
  /* Ends an online or offline that returned HOLDFAST_PENDING. */
  void (*complete)(const struct holdfast_host*, int result, const char* text);
  /* An online resource has failed: the monitor stops it and reports it as Failed. Never tolerated. */
  void (*fail)(const struct holdfast_host*, const char* text);
  /* A value for dependents and for the database; NULL withdraws it. Cleared when the resource goes offline.
   */
  void (*publish)(const struct holdfast_host*, const char* name, const char* value);
  /* A line for the journal; priority as in syslog (3 error, 4 warning, 6 information, 7 debug). */
  void (*log)(const struct holdfast_host*, int priority, const char* text);
  /* Milliseconds left of the node's working lease; <= 0 when it has lapsed. Cheap, never blocks. */
  int64_t (*lease_remaining_ms)(const struct holdfast_host*);
  /* Not 0 when terminate was asked for, or the resource has failed: the running call should return soon. */
  int (*cancelled)(const struct holdfast_host*);
  /* Notes what could outlive a killed monitor, *before* it is brought up; `holdfast-monitor --sweep` removes
   * it. kind "address": key = "INTERFACE ADDRESS/PREFIX". kind "process": key = "PID START_TICKS" ("0 0":
   * only the mark tells), detail = environment entry ("NAME=VALUE") that marks all its processes. kind
   * "cgroup": key = its directory. kind "unit": key = a service of systemd, detail = its control group as
   * systemd names it. kind "command": ends what is no process, and is run when all processes are gone; key =
   * its name for people, detail = a line "aWORD" for each word, the program first, and "eNAME=VALUE" for its
   * environment; status 0 = done. kind "mount": key = mount point, detail = "MAJOR:MINOR". kind "export":
   * key = a directory that the NFS server gives away, detail = "MAJOR:MINOR". kind "volumes": key = id of an
   * LVM volume group without hyphens, detail = its name. kind "gate": key = name of a write gate. kind
   * "device": key = identity, kept for people only. Returns 0, or an errno when the note could not be
   * written: do not go on then. */
  int (*record)(const struct holdfast_host*, const char* kind, const char* key, const char* detail);
  void (*forget)(const struct holdfast_host*, const char* kind, const char* key);
  /* Asks for an is_alive call as soon as possible. Older monitors lack this function: check `size`. */
  void (*request_check)(const struct holdfast_host*);
  /* During online: asks the cluster to store `value` as "Chosen". Returns 0 until it is committed, so call it
   * repeatedly. Each start needs a new value. Older monitors lack this function: check `size`. */
  int (*commit)(const struct holdfast_host*, const char* value);
  /* Not 0 if the resource has a cleanup record, also from an earlier monitor. Older monitors lack this
   * function: check `size`. */
  int (*has_records)(const struct holdfast_host*);
};

struct holdfast_plugin {
  uint32_t abi;  /* HOLDFAST_RESOURCE_ABI */
  uint32_t size; /* sizeof(struct holdfast_plugin) */
  const char* type;
  const char* description;
  uint32_t flags;

  /* Makes an instance, which is offline: checks the parameters and ends what an earlier life left. `host`
   * stays valid until close returns. */
  int (*open)(const struct holdfast_host* host, const struct holdfast_context*, void** instance,
              struct holdfast_answer*);
  /* Frees the instance, which is offline. */
  void (*close)(void* instance);

  /* Brings it up with the parameters of this context. *event_fd may be set to a descriptor that becomes
   * readable when the resource fails (a pidfd, an eventfd); looks_alive is not polled then. It stays the
   * plug-in's, and open until offline or terminate is called. */
  int (*online)(void* instance, const struct holdfast_context*, int* event_fd, struct holdfast_answer*);
  /* Orderly end. */
  int (*offline)(void* instance, struct holdfast_answer*);
  /* End at once, whatever state it is in; must succeed. Not HOLDFAST_OK = something is left, answer->text
   * says what. May be called twice and on a resource that never came online. */
  int (*terminate)(void* instance, struct holdfast_answer*);

  /* Cheap and thorough check of an online resource; anything but HOLDFAST_OK = failed. Return
   * HOLDFAST_NOT_FOUND if it is not running, HOLDFAST_CONFLICT if another node has taken it, and
   * HOLDFAST_PENDING if it has begun to stop. ToleratedCheckFailures applies to all other errors. After the
   * event descriptor fired is_alive is called once for its sentence. In maintenance the checks continue after
   * any failure except HOLDFAST_CONFLICT.
   *
   * After a failure the monitor calls offline, and then terminate. It omits or cancels offline after
   * HOLDFAST_CONFLICT, when the lease expires, and when storage below the resource fails. */
  int (*looks_alive)(void* instance, struct holdfast_answer*);
  int (*is_alive)(void* instance, struct holdfast_answer*);

  /* Optional (NULL): private verbs; the answer is text. */
  int (*control)(void* instance, const char* verb, struct holdfast_answer*);

  /* Optional, needed with HOLDFAST_UNGUARDED. hold: withhold without ending (remove the address, freeze the
   * program). release: undo. hold may come while online runs: then nothing may become active before release.
   */
  int (*hold)(void* instance, struct holdfast_answer*);
  int (*release)(void* instance, struct holdfast_answer*);

  /* Optional. Could this node bring it online now? Asked every few minutes on nodes that do not have it, so
   * that people hear of what is missing before it is needed; anything but HOLDFAST_OK = no, and answer->text
   * says why and what to do, without numbers that change all the time. It changes nothing, reads no shared
   * disk, and returns within a second or so. There is no instance, and the process is no monitor: it ends
   * right after. `provided` is what the present owner has published; a device may have another name here.
   * A text with HOLDFAST_OK is a doubt: people are warned, and the node is chosen like any other. */
  int (*preflight)(const struct holdfast_context*, struct holdfast_answer*);

  /* Optional. Would a new online succeed? Called for an online resource every 20 s, and when its context has
   * changed. The context has the configured parameters and the current values of the dependencies. Check what
   * preflight cannot see, such as the contents of a shared disk. An error raises a warning, and never stops
   * the resource. Orders wait for this call, so give each step a timeout. */
  int (*review)(void* instance, const struct holdfast_context*, struct holdfast_answer*);
};

/* A plug-in that was built before an optional entry point was added has a shorter table. */
#define HOLDFAST_PLUGIN_SIZE_MIN offsetof(struct holdfast_plugin, preflight)

#ifdef __cplusplus
}
#endif
#endif
