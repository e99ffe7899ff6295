// Relations between groups, parallel groups, and the actions that they rule out.
import { el } from "./dom.js";
import { section, table } from "./table.js";
import { badge } from "./words.js";

/** @typedef {import("./types.js").Cluster} Cluster */
/** @typedef {import("./types.js").Group} Group */

// Property, its meaning for the group that has it, and its meaning for the group that it names.
const RELATIONS = [
    ["Requires", "Requires", "Required by"],
    ["Dependencies", "Starts after", "Starts before"],
    ["SameNodeAs", "Runs on the node of", "Followed by"],
    ["ApartFrom", "Never runs beside", "Displaces"],
    ["PreferApartFrom", "Avoids", "Avoided by"],
];
const NODE_UP = 0;

/**
 * Returns the groups that a property of `group` names.
 * @param {Cluster} cluster
 * @param {string} group
 * @param {string} property
 * @returns {string[]}
 */
export const namedBy = (cluster, group, property) => [cluster.groupValues.get(group)?.[property]?.v || []].flat();

/**
 * Returns the relations of a group in both directions.
 * @param {Cluster} cluster
 * @param {Group} group
 */
export function relationsOf(cluster, group) {
    const { groups } = cluster.status;
    const name = group.instance_of || group.name;
    return RELATIONS.flatMap(([property, own, reverse]) => [
        ...groups.filter(other => namedBy(cluster, name, property).includes(other.name)).map(other => ({ property, text: own, other, isOwn: true })),
        ...groups.filter(other => !other.instance_of && namedBy(cluster, other.name, property).includes(name))
                .map(other => ({ property, text: reverse, other, isOwn: false })),
    ]);
}

/**
 * Returns whether the group is set to be online. It may still wait for another group.
 * @param {Cluster} cluster
 * @param {Group} group
 */
export const isWanted = (cluster, group) => group.resources.length > 0 && cluster.groupValues.get(group.name)?.PersistentState?.v !== 0;

/**
 * Returns the required groups that an administrator must start first.
 * @param {Cluster} cluster
 * @param {Group} group
 */
export function stoppedRequirements(cluster, group) {
    const required = namedBy(cluster, group.name, "Requires");
    return required.length === 0 ? [] : cluster.status.groups.filter(other => required.includes(other.name) &&
        (!!cluster.groupValues.get(other.name)?.Failed?.v || (other.state_text === "Offline" && !isWanted(cluster, other))));
}

/**
 * Returns whether an administrator can choose the node of the group.
 * @param {Cluster} cluster
 * @param {Group} group
 */
export const isMovable = (cluster, group) => !group.parallel && !group.instance_of && namedBy(cluster, group.name, "SameNodeAs").length === 0;

/**
 * Returns the nodes that the possible owners and the relations leave for the group. The preview checks the rest.
 * @param {Cluster} cluster
 * @param {Group} group
 */
export function candidateNodes(cluster, group) {
    const { nodes, groups, resources } = cluster.status;
    const avoided = ["ApartFrom", "PreferApartFrom"].flatMap(property => namedBy(cluster, group.name, property));
    const taken = groups.filter(other => avoided.includes(other.name) && other.state_text !== "Offline").map(other => other.owner);
    const limits = resources.filter(resource => resource.group === group.name && resource.possible_owners.length > 0);
    return nodes.filter(node => node.state === NODE_UP).map(node => node.name)
            .filter(node => !taken.includes(node) && limits.every(resource => resource.possible_owners.includes(node)));
}

/**
 * Returns the node of a group, or the nodes of its instances.
 * @param {Cluster} cluster
 * @param {Group} group
 */
export function nodesText(cluster, group) {
    return group.parallel ? cluster.status.groups.filter(other => other.instance_of === group.name).map(other => other.owner).join(", ") : group.owner;
}

/**
 * Returns sentences that explain why the page omits an action.
 * @param {Cluster} cluster
 * @param {Group} group
 */
export function restrictions(cluster, group) {
    return [
        ...group.parallel ? ["This parallel group runs one instance on each possible owner."] : [],
        ...group.instance_of ? [`This instance of ${group.instance_of} stays on its node, and has the settings of ${group.instance_of}.`] : [],
        ...namedBy(cluster, group.name, "SameNodeAs").map(leader => `Moves only together with ${leader}.`),
        ...stoppedRequirements(cluster, group).map(other => `Cannot start until ${other.name} is online.`),
    ];
}

/**
 * @param {import("./types.js").Page} page
 * @param {Group} group
 */
export function relationsView(page, group) {
    const { cluster } = page;
    const { groups } = cluster.status;
    const related = [
        ...groups.filter(other => other.name === group.instance_of).map(other => ({ text: "Instance of", other })),
        ...groups.filter(other => other.instance_of === group.name).map(other => ({ text: "Instance", other })),
        ...relationsOf(cluster, group),
    ];
    return related.length > 0 && section("Related groups", table("Related groups", ["Relation", "Group", "State", "Node"], related.map(({ text, other }) => ({
        key: `${text} ${other.name}`,
        cells: [text, el("a", { href: page.link("groups", other.name) }, other.name), badge(other.state_text), nodesText(cluster, other)],
    }))));
}
