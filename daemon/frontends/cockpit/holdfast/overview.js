// The cluster at a glance: the summary and the services first, then other problems, nodes, quorum and events.
import { actionButtons, groupActions, nodeActions } from "./actions.js";
import { createService } from "./create.js";
import { el } from "./dom.js";
import { eventList } from "./events.js";
import { causeView, problemsView, serviceBadge, summaryView } from "./health.js";
import { nodesText, restrictions } from "./relations.js";
import { filterField, section, sectionWith, table } from "./table.js";
import { badge, count, groupBadges, matches } from "./words.js";
import { pathList } from "./quorum.js";

const ROWS = 20;
const EVENTS = 10;

function nodes(page) {
    const { cluster } = page;
    const { status } = cluster;
    const rows = status.nodes.map(node => {
        const groups = status.groups.filter(group => group.owner === node.name).length;
        const problems = node.obstacles.length + node.connectivity_problems.length;
        const remarks = [node.quorum_owner && "holds the quorum", problems > 0 && el("a", { href: "#/nodes" }, count(problems, "problem"))];
        return {
            key: node.name,
            cells: [node.name, badge(node.state_text), String(groups), remarks.filter(Boolean).map(text => el("div", {}, text)),
                actionButtons(cluster, nodeActions(cluster, node, page.tell), node.name)],
        };
    });
    return section("Nodes", table("Nodes", ["Node", "State", "Groups", "Remarks", cluster.mayChange && "Actions"], rows));
}

function quorum(status) {
    const { state, reason, owner_name: owner, paths } = status.quorum;
    return section("Quorum", el("p", {}, badge(state), " ", reason || `Owner: ${owner}`), pathList(paths),
        el("p", {}, el("a", { href: "#/quorum" }, "More about the quorum")));
}

// Returns the groups in the order of the health model, worst first. An instance follows its parallel group.
function foundGroups({ cluster: { status }, memory }) {
    const byName = new Map(status.health.services.map((service, rank) => [service.name, { service, rank }]));
    return status.groups.map(group => ({ group, rank: byName.get(group.instance_of)?.rank ?? byName.size, ...byName.get(group.name) }))
            .filter(({ group, service }) => matches(memory.filter, [group.name, group.owner, group.state_text, service?.state_text, ...group.resources]))
            .sort((a, b) => a.rank - b.rank);
}

function groupRow(page, { group, service }, shown) {
    const { cluster } = page;
    const where = group.moving_to ? `${group.owner} → ${group.moving_to}` : nodesText(cluster, group);
    const notes = group.parallel || group.instance_of ? [] : restrictions(cluster, group).map(text => el("small", {}, text));
    const cause = service ? causeView(cluster.status.health, service, shown) : group.reason;
    return {
        key: group.name,
        cells: [el("a", { href: page.link("groups", group.name) }, group.name),
            groupBadges(group, service && serviceBadge(service)), where, cause || notes.length > 0 ? el("div", {}, cause, notes) : "",
            actionButtons(cluster, groupActions(cluster, group, page.tell), group.name)],
    };
}

function services(page, found, shown) {
    const { status: { groups, phase }, mayChange } = page.cluster;
    if (groups.length === 0 && phase !== "member")
        return null;
    const { filter } = page.memory;
    const create = mayChange && el("button", { type: "button", class: "primary", onclick: () => createService(page) }, "Create a service…");
    const rows = found.slice(0, shown.length).map(entry => groupRow(page, entry, shown));
    return sectionWith("Services", create, (groups.length > 5 || filter) && filterField(page, "name, node, state or resource"),
        rows.length > 0 && table("Services", ["Service", "State", "Node", "Cause", mayChange && "Actions"], rows),
        (groups.length > 5 || filter || rows.length === 0) &&
            el("p", { role: "status", class: "count" }, filter && `${found.length} of `, count(groups.length, "group")),
        found.length > shown.length && el("button", { type: "button", onclick: () => page.remember({ all: true }) }, `Show all ${found.length} groups`));
}

export function overview(page) {
    const { cluster } = page;
    const { status } = cluster;
    const found = foundGroups(page);
    const shown = found.slice(0, page.memory.all ? Infinity : ROWS).map(({ group }) => group.name);
    return [
        !cluster.trouble && summaryView(status.health),
        services(page, found, shown),
        problemsView(status.health, shown),
        status.nodes.length > 0 && el("div", { "data-key": "pair", class: "pair" }, nodes(page), quorum(status)),
        sectionWith("Last events", el("a", { href: "#/events" }, "All events"), eventList(cluster.lastEvents(EVENTS), cluster.past)),
    ];
}
