// Read-only lists of the nodes, networks and disks.
import { answerView } from "./answer.js";
import { el } from "./dom.js";
import { sizeText } from "./fields.js";
import { absenceOf } from "./outages.js";
import { section, sectionWith, table } from "./table.js";
import { badge, count, dateAndTime, lines } from "./words.js";

/** @typedef {import("./types.js").Page} Page */
/** @typedef {{node: string, paths: number, working_paths: number, error: string}} Attachment */
/** @typedef {{identity: string, model: string, size_bytes: number, use: string, resource: string, empty: boolean, contents: string, nodes: Attachment[]}} Disk */
/** @typedef {{disks: Disk[], nodes: string[], unchecked_nodes: {node: string, reason: string}[]}} DiskList */

/**
 * Returns the time and the cause, if the node is down.
 * @param {import("./types.js").Cluster} cluster
 * @param {import("./types.js").Node} node
 */
export function absenceView(cluster, node) {
    const absence = absenceOf(cluster, node);
    return absence && el("div", {}, absence.since, el("small", {}, absence.cause));
}

/** @param {Page} page */
export function nodesView({ cluster }) {
    const { status } = cluster;
    const rows = status.nodes.map(node => ({
        key: node.name,
        cells: [node.name,
            el("div", {}, badge(node.state_text), node.maintenance_until_ms > 0 && el("small", {}, `In maintenance until ${dateAndTime(node.maintenance_until_ms)}`)),
            lines(node.addresses), node.software, node.protection_codes.join(", "),
            lines([absenceView(cluster, node), ...node["obstacles"].map(({ resource, why }) => resource ? `${resource}: ${why}` : why),
                ...node.connectivity_problems.map(({ groups, why }) => groups.length > 0 ? `${groups.join(", ")}: ${why}` : why)].filter(Boolean))],
    }));
    return section("Nodes", rows.length > 0 ? table("Nodes", ["Node", "State", "Addresses", "Release", "Protection", "Details"], rows)
        : el("p", {}, "The nodes are unknown until this node has joined the cluster."));
}

/** @param {Page} page */
export function networksView({ cluster: { status } }) {
    const others = status.nodes.filter(node => node.name !== status.node_name);
    const rows = status.networks.map(({ name, state, local_address: address, reachable_nodes: heard }) => {
        const names = (/** @type {boolean} */ isHeard) => others.filter(node => heard.includes(node.id) === isHeard).map(node => node.name).join(", ");
        // Without another member, "up" describes only the local interface.
        return { key: name, cells: [name, badge(state === "up" && heard.length === 0 ? "not tested" : state), address, names(true), names(false)] };
    });
    return section(`Networks of ${status.node_name}`, table("Networks", ["Network", "State", "Address", "Hears", "Does not hear"], rows));
}

/**
 * @param {Disk} disk
 * @param {string} node
 */
function pathsText(disk, node) {
    const attached = disk.nodes.find(other => other.node === node);
    if (!attached)
        return `${node}: not attached`;
    return `${node}: ${attached.working_paths} of ${count(attached.paths, "path")}${attached.error && `, ${attached.error}`}`;
}

/** @param {DiskList} list */
function diskTable(list) {
    const rows = list.disks.map(disk => ({
        key: disk.identity,
        cells: [el("div", {}, disk.identity, el("small", {}, disk.model)), sizeText(disk.size_bytes), `${disk.use} ${disk.resource}`,
            disk.empty ? "empty" : disk.contents, lines(list.nodes.map(node => pathsText(disk, node)))],
    }));
    return [
        list.unchecked_nodes.map(({ node, reason }) => el("p", { class: "note" }, `Not checked on ${node}: ${reason}`)),
        rows.length > 0 ? table("Disks", ["Disk", "Size", "Use", "Contents", "Working paths"], rows) : el("p", {}, "No disk was found."),
    ];
}

/** @param {Page} page */
export function disksView(page) {
    const search = page.memory.search ?? 0;
    return sectionWith("Disks", el("button", { type: "button", onclick: () => page.remember({ search: search + 1 }) }, "Search again"),
        answerView(page.answer(`disks ${search}`, "", () => page.cluster.ask("Disks", "", [])), diskTable));
}
