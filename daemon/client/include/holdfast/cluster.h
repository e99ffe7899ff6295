/* libholdfast: the cluster API for applications, in C. docs/reference/api.md has the tour.
 *
 * It talks to the cluster service of this machine, or for root to that of another node. Everybody may read;
 * changes need root, the group holdfast-admin, or a right given by `holdfast db access`. One connection
 * belongs to one thread at a time; several are cheap. Functions, values and structures stay within a major
 * version of the library; what is new is added at the end.
 *
 * Errors: a function that can fail returns NULL or -1 and fills `error`, which may be NULL. After
 * HOLDFAST_TIMEOUT or HOLDFAST_CONNECTION_LOST a change may have happened; the connection is closed then, and
 * a new one is needed.
 */
#ifndef HOLDFAST_CLUSTER_H
#define HOLDFAST_CLUSTER_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#if defined(__GNUC__)
#define HOLDFAST_API __attribute__((visibility("default")))
#else
#define HOLDFAST_API
#endif

enum holdfast_code {
  HOLDFAST_INVALID = 1,
  HOLDFAST_NOT_FOUND = 2,
  HOLDFAST_EXISTS = 3,
  HOLDFAST_CONFLICT = 4, /* what a transaction expected does not hold: read again, decide anew */
  HOLDFAST_UNREACHABLE = 5,
  HOLDFAST_TIMEOUT = 6,
  HOLDFAST_CONNECTION_LOST = 7,
  HOLDFAST_PERMISSION = 12,
  HOLDFAST_BUSY = 14,
  HOLDFAST_NOT_MEMBER = 15, /* this machine is not in the cluster at present */
  HOLDFAST_NO_QUORUM = 16,
  HOLDFAST_FULL = 17
  /* Others exist: treat them as failures. */
};

typedef struct holdfast_error {
  int code;
  char message[1024]; /* what failed, on which object, why */
  char hint[512];     /* what to do next; may be empty */
} holdfast_error;

typedef struct holdfast_client holdfast_client;

/* `program` names the caller in the causes that people see. The socket is $HOLDFAST_SOCKET or the usual one.
 */
HOLDFAST_API holdfast_client* holdfast_connect(const char* program, int timeout_ms, holdfast_error* error);
/* The same, but when the service of this machine does not run or is not in the cluster, another node answers.
 * `node`: only this one; NULL: whichever does. Only root can ask other nodes. Where $HOLDFAST_SOCKET names a
 * service no other is asked; $HOLDFAST_CONFIG: another holdfast.toml than the usual one.
 * A program that must not go on once its machine has left the cluster wants holdfast_connect(). */
HOLDFAST_API holdfast_client* holdfast_connect_anywhere(const char* program, const char* node, int timeout_ms,
                                                        holdfast_error* error);
/* Name of the other node that answers; "": the service of this machine. Lives as long as the client. */
HOLDFAST_API const char* holdfast_node(const holdfast_client* client);
HOLDFAST_API void holdfast_close(holdfast_client* client);
/* Frees what a function returned as `char *` or `holdfast_value *`. */
HOLDFAST_API void holdfast_free(void* memory);

/* Cluster, nodes, groups and resources as JSON: the text of `holdfast cluster status --json`. */
HOLDFAST_API char* holdfast_status(holdfast_client* client, holdfast_error* error);

/* A command of docs/reference/cli.md: "group-move", "web", "n2". `properties`: "Name=Value", ended by NULL;
 * may be NULL. With wait_ms > 0 it returns when the effect is there, or with HOLDFAST_TIMEOUT. */
HOLDFAST_API int holdfast_command(holdfast_client* client, const char* verb, const char* object,
                                  const char* target, const char* const* properties, int wait_ms,
                                  holdfast_error* error);

/* -- the database: keys like "apps/shop", with named values; the same on every node -- */

enum holdfast_kind { HOLDFAST_TEXT = 1, HOLDFAST_NUMBER = 2, HOLDFAST_BINARY = 3, HOLDFAST_LIST = 4 };

typedef struct holdfast_value {
  int kind;
  uint64_t number;
  const char* data; /* text and binary: `size` bytes, with a zero byte behind them; list: its items, each
                       ended by one */
  size_t size;
} holdfast_value;

/* NULL with HOLDFAST_NOT_FOUND: there is none, or this user may not read it. */
HOLDFAST_API holdfast_value* holdfast_get(holdfast_client* client, const char* key, const char* name,
                                          holdfast_error* error);

/* A transaction: all of its changes or none. */
typedef struct holdfast_transaction holdfast_transaction;
HOLDFAST_API holdfast_transaction* holdfast_begin(void);
HOLDFAST_API void holdfast_set_text(holdfast_transaction* t, const char* key, const char* name,
                                    const char* text);
HOLDFAST_API void holdfast_set_number(holdfast_transaction* t, const char* key, const char* name,
                                      uint64_t number);
HOLDFAST_API void holdfast_set_binary(holdfast_transaction* t, const char* key, const char* name,
                                      const void* data, size_t size);
/* `name` NULL: the key, with everything below it. */
HOLDFAST_API void holdfast_delete(holdfast_transaction* t, const char* key, const char* name);
/* It is refused with HOLDFAST_CONFLICT unless the value is this; NULL: unless there is none. */
HOLDFAST_API void holdfast_expect(holdfast_transaction* t, const char* key, const char* name,
                                  const holdfast_value* value);
/* Commits, and frees the transaction in any case; client NULL only frees it. `sequence` may be NULL. */
HOLDFAST_API int holdfast_commit(holdfast_client* client, holdfast_transaction* t, const char* cause,
                                 uint64_t* sequence, holdfast_error* error);

/* -- events -- */

typedef struct holdfast_event {
  uint64_t number;
  uint64_t dropped; /* so many before this one were lost, since this reader was slow: read the state again */
  uint64_t wall_time_ms;
  const char* kind;      /* "GROUP_OWNER", "RESOURCE_STATE", "VALUE", ... */
  const char* object;    /* a name; of keys that were subscribed: the key */
  const char* old_value; /* as text */
  const char* new_value;
  const char* cause;
  const char* node;
  const char* value_name; /* of keys that were subscribed */
  uint64_t sequence;      /* of the update, likewise */
} holdfast_event;

/* Turns this connection into a stream of events: it takes no other calls then. Each list is ended by NULL,
 * and NULL means all; `keys`: changes of the database at and below these. `history`: first those that the
 * service still has. */
HOLDFAST_API int holdfast_subscribe(holdfast_client* client, const char* const* kinds,
                                    const char* const* objects, const char* const* keys, int history,
                                    holdfast_error* error);
/* 1: `event` is filled, its texts live until the next call; 0: none came in time; -1: the stream broke, for
 * example since the node that answered died: connect and subscribe again, then read the state. */
HOLDFAST_API int holdfast_next_event(holdfast_client* client, holdfast_event* event, int timeout_ms,
                                     holdfast_error* error);
/* For an event loop: readable = holdfast_next_event() has something, perhaps part of an event. */
HOLDFAST_API int holdfast_descriptor(const holdfast_client* client);

#ifdef __cplusplus
}
#endif

#endif
