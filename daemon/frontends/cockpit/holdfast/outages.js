// Says when and why a node left the cluster, and which groups have recently failed over.
import { shortTime } from "./words.js";

/** @typedef {import("./types.js").Cluster} Cluster */
/** @typedef {import("./types.js").Departure} Departure */
/** @typedef {import("./types.js").Group} Group */
/** @typedef {import("./types.js").Node} Node */
/** @typedef {import("./types.js").Problem} Problem */

const RECENT_MS = 24 * 3600 * 1000;
const FAILOVER_CAUSES = ["node", "resource", "connectivity"];
// The causes of a regroup whose text names the lost nodes.
const LOSSES = ["heartbeat-timeout", "incarnation-changed", "node-going", "update-timeout"];
// The warnings that explain why a node is not a member, most specific first.
const ABSENCES = ["fence-failed", "fence-pending", "replica-diverged", "node-fenced", "node-stopped", "node-away", "node-not-joined", "node-down"];

/**
 * Returns the departure of each node that has not returned since.
 * @param {{time: number, kind: string, object: string, to: string, cause: string}[]} events Of the local holdfastd, oldest first.
 */
export function departuresIn(events) {
    /** @type {Map<string, Departure>} */
    const departures = new Map();
    let loss = "";
    for (const { time, kind, object, to, cause } of events) {
        if (kind === "REGROUP")
            loss = LOSSES.includes(to) ? cause : "";
        else if (kind === "NODE_REMOVED")
            departures.set(object, { time, cause: loss.split(/,? /).includes(object) ? loss : "" });
        else if (kind === "NODE_STATE" && to === "Up")
            departures.delete(object);
        else if (kind === "CLUSTER_STATE" && to === "left")
            departures.clear(); // The local node misses what happens until it rejoins.
    }
    return departures;
}

/**
 * @param {Cluster} cluster
 * @param {Node} node
 */
function absenceWarning({ status }, node) {
    const warnings = status.warning_details.filter(warning => warning.node === node.name);
    return ABSENCES.map(code => warnings.find(warning => warning.code === code)).find(Boolean);
}

/**
 * Returns whether the problem is the absence of the node. The text of a warning may continue with its hint.
 * @param {Cluster} cluster
 * @param {Problem} problem
 * @param {Node} node
 */
export function isAbsenceOf(cluster, problem, node) {
    const warning = absenceWarning(cluster, node);
    return warning?.code === problem.code && warning.text.startsWith(problem.text);
}

/**
 * Returns null unless the node is down. `cause` adds to the text of the problem if `isDetail` is set, and repeats it otherwise.
 * @param {Cluster} cluster
 * @param {Node} node
 */
export function absenceOf(cluster, node) {
    const { status, seen } = cluster;
    const warning = node.state_text === "Down" && status.phase === "member" && absenceWarning(cluster, node);
    if (!warning)
        return null;
    const departure = cluster.departures.get(node.name);
    const since = departure ? `Down since ${shortTime(departure.time)}`
        : node.heartbeat_age_ms > 0 ? `Last heartbeat at about ${shortTime(seen.getTime() - node.heartbeat_age_ms).slice(0, -":00".length)}`
        : `No heartbeat since holdfastd started on ${status.node_name}`;
    if (warning.code === "node-down")
        return { since, cause: departure?.cause || `${node.name} has failed, or cannot be reached`, isDetail: true };
    return { since, cause: status.health.problems.find(problem => isAbsenceOf(cluster, problem, node))?.text ?? warning.text, isDetail: false };
}

/**
 * Returns words such as "failed over from n2 at 14:03:05", or "" unless a recent failure gave the group its owner.
 * @param {Cluster} cluster
 * @param {Group} group
 */
export function failoverText({ status, seen, groupValues }, group) {
    const values = groupValues.get(group.name);
    const previous = status.nodes.find(node => node.id === values?.PreviousOwner?.v)?.name;
    // For a failed group, reason_time_ms is the time of the failure.
    const isRecent = FAILOVER_CAUSES.includes(group.owner_cause) && !values?.Failed?.v && seen.getTime() - group.reason_time_ms < RECENT_MS;
    return isRecent && previous && previous !== group.owner ? `failed over from ${previous} at ${shortTime(group.reason_time_ms)}` : "";
}
