// Types of the data that the modules exchange. docs/reference/api.md and json.md describe the fields.

/**
 * @typedef {object} Group
 * @property {string} name
 * @property {number} state
 * @property {string} state_text
 * @property {string} owner
 * @property {string[]} resources
 * @property {boolean} parallel
 * @property {string} instance_of
 * @property {string} owner_cause
 * @property {number} reason_time_ms
 */

/**
 * @typedef {object} Resource
 * @property {string} name
 * @property {string} type
 * @property {string} group
 * @property {string} state_text
 * @property {string[]} dependencies
 * @property {string[]} possible_owners
 * @property {string[]} pending_changes
 */

/**
 * @typedef {{id: number, name: string, state: number, state_text: string, addresses: string[], software: string, protection_codes: string[],
 *     heartbeat_age_ms: number, maintenance_until_ms: number, "obstacles": {resource: string, why: string}[],
 *     connectivity_problems: {groups: string[], why: string}[]}} Node
 */

/** @typedef {{name: string, state: string, state_text: string, severity: string, cause: string, next: string}} Service */
/** @typedef {{severity: string, code: string, text: string, next: string, details: string[], services: string[]}} Problem */
/** @typedef {{time: number, cause: string}} Departure When a node left the cluster. The cause is empty if it is unknown. */

/**
 * @typedef {object} Status
 * @property {string} phase
 * @property {string} node_name
 * @property {number} functional_level
 * @property {Node[]} nodes
 * @property {{name: string, state: string, local_address: string, reachable_nodes: number[]}[]} networks
 * @property {Group[]} groups
 * @property {Resource[]} resources
 * @property {{code: string, text: string, node: string}[]} warning_details
 * @property {{severity: string, summary: string, services: Service[], problems: Problem[]}} health
 */

/**
 * @typedef {object} Cluster
 * @property {Status} status
 * @property {Date} seen When the status was read.
 * @property {boolean} mayChange
 * @property {boolean} isRoot
 * @property {Map<string, Departure>} departures By the name of the node.
 * @property {unknown} trouble Why the status is outdated, or null.
 * @property {Map<string, Record<string, {v: any}>>} groupValues The database values of each group.
 * @property {(method: string, signature: string, args: unknown[]) => Promise<any>} ask
 * @property {() => Promise<void>} reload
 */

/**
 * @typedef {object} Page
 * @property {Cluster} cluster
 * @property {string[]} path The current view.
 * @property {(place: string) => string} viewName
 * @property {(...path: string[]) => string} link
 * @property {(kind: string, text: string) => void} tell
 * @property {(path: string[], text: string) => void} visit
 * @property {Record<string, any>} memory The choices of the user in the current view.
 * @property {(choices: object) => void} remember
 * @property {(topic: string, version: string, ask: () => Promise<any>) => object} answer
 */

/** @typedef {string | string[]} Value */
/** @typedef {{values: Record<string, Value>, secrets_version: number}} Settings */

/**
 * @typedef {object} Property
 * @property {string} scope
 * @property {string} type
 * @property {string} name
 * @property {string} kind
 * @property {string} help
 * @property {string} default
 * @property {number} min
 * @property {number} max
 * @property {string} unit
 * @property {string} values
 * @property {boolean} required
 * @property {boolean} secret
 * @property {number} level
 */
/** @typedef {{types: {name: string, parallel: boolean}[], properties: Property[]}} Schema */

/**
 * One input of a form. Its value is always text. A list has one item per line.
 * @typedef {object} Field
 * @property {string} id Unique within the form.
 * @property {string} label
 * @property {"text" | "list" | "choice" | "disk"} kind
 * @property {string} [help]
 * @property {string} [initial]
 * @property {string} [placeholder]
 * @property {string[][]} [choices] Pairs of value and text.
 * @property {string[]} [suggestions] Items that one click adds to a list.
 * @property {boolean} [required]
 * @property {boolean} [secret]
 * @property {boolean} [isPrivate] The value is visible, but is never stored in a draft.
 * @property {boolean} [advanced] Whether the field is under "More properties".
 * @property {(value: string) => string} [check] Returns the problem of a value that is not empty, or "".
 */

/**
 * The answer of Configure and CreateFromTemplate.
 * @typedef {object} Outcome
 * @property {{action: string, properties: Record<string, Value | null>}[]} changes
 * @property {string} remark
 * @property {string[]} warnings
 * @property {{group: string, from: string, to: string}[]} moves
 * @property {{nodes: string[], text: string}[]} [readiness]
 * @property {string[]} [plan] The steps of a command. A change of them needs a new preview.
 */

export {};
