// The cluster at a glance: the summary and the groups first, then problems, nodes, quorum, notes and events.
import { actionButtons, groupActions, nodeActions } from "./actions.js";
import { createGroup } from "./create.js";
import { el } from "./dom.js";
import { eventList } from "./events.js";
import { causeView, isRunning, problemsView, serviceBadge, summaryView } from "./health.js";
import { absenceView } from "./inventory.js";
import { failoverText } from "./outages.js";
import { nodesText, restrictions } from "./relations.js";
import { filterField, section, sectionWith, table } from "./table.js";
import { badge, count, groupBadges, lines, matches, someNames } from "./words.js";
import { pathList } from "./quorum.js";

const ROWS = 20;
const EVENTS = 10;

function nodes(page) {
    const { cluster } = page;
    const { status } = cluster;
    const rows = status.nodes.map(node => {
        const groups = status.groups.filter(group => group.owner === node.name).map(group => group.name);
        const checks = node.obstacles.length + node.connectivity_problems.length;
        const details = [node.quorum_owner && "quorum owner", absenceView(cluster, node), checks > 0 && el("a", { href: "#/nodes" }, count(checks, "failed check"))];
        return {
            key: node.name,
            cells: [node.name, badge(node.state_text), someNames(groups), lines(details.filter(Boolean)),
                actionButtons(cluster, nodeActions(cluster, node, page.tell), node.name)],
        };
    });
    return section("Nodes", table("Nodes", ["Node", "State", "Groups", "Details", cluster.mayChange && "Actions"], rows));
}

function quorum(status) {
    const { state, reason, owner_name: owner, paths } = status.quorum;
    return section("Quorum", el("p", {}, badge(state), " ", reason || `Owner: ${owner}`), pathList(paths),
        el("p", {}, el("a", { href: "#/quorum" }, "More about the quorum")));
}

// Returns the virtual IPs that are online, by group.
function addressesOf({ resources }) {
    const addresses = new Map();
    for (const { type, group, state_text: state, published } of resources) {
        const entry = type === "ip-address" && state === "Online" && published.find(item => item.startsWith("Address="));
        if (entry)
            addresses.set(group, [...addresses.get(group) ?? [], entry.slice("Address=".length)]);
    }
    return addresses;
}

// Returns the groups in the order of the health model, worst first. An instance follows its parallel group.
function foundGroups({ cluster: { status }, memory }) {
    const byName = new Map(status.health.services.map((service, rank) => [service.name, { service, rank }]));
    const byGroup = addressesOf(status);
    return status.groups
            .map(group => ({ group, addresses: byGroup.get(group.name) ?? [], rank: byName.get(group.instance_of)?.rank ?? byName.size, ...byName.get(group.name) }))
            .filter(({ group, service, addresses }) =>
                matches(memory.filter, [group.name, group.owner, group.state_text, service?.state_text, ...addresses, ...group.resources]))
            .sort((a, b) => a.rank - b.rank);
}

function whereView(cluster, group, service) {
    if (group.moving_to)
        return `${group.owner} → ${group.moving_to}`;
    // Some instances of a running parallel group may be stopped.
    return service && isRunning(service) && !group.parallel ? el("span", {}, el("strong", {}, "running"), ` on ${group.owner}`) : nodesText(cluster, group);
}

function groupRow(page, { group, service, addresses }) {
    const { cluster } = page;
    const failover = failoverText(cluster, group);
    const details = [
        service ? causeView(page, service, true) : group.reason,
        failover && el("a", { href: page.link("failovers", group.name) }, failover),
        ...group.parallel || group.instance_of ? [] : restrictions(cluster, group).map(text => el("small", {}, text)),
    ];
    return {
        key: group.name,
        cells: [el("div", {}, el("a", { href: page.link("groups", group.name) }, group.name), el("small", {}, someNames(group.resources))),
            groupBadges(group, service && serviceBadge(service)), whereView(cluster, group, service), lines(addresses), lines(details.filter(Boolean)),
            actionButtons(cluster, groupActions(cluster, group, page.tell), group.name)],
    };
}

function groupTable(page) {
    const { status: { groups, phase }, mayChange } = page.cluster;
    if (groups.length === 0 && phase !== "member")
        return null;
    const { filter, all } = page.memory;
    const found = foundGroups(page);
    const create = mayChange && el("button", { type: "button", class: "primary", onclick: () => createGroup(page) }, "Create a group…");
    const rows = found.slice(0, all ? Infinity : ROWS).map(entry => groupRow(page, entry));
    return sectionWith("Groups", create, (groups.length > 5 || filter) && filterField(page, "name, node, state, address or resource"),
        groups.length === 0 && el("p", {}, "A group holds the resources of one service, such as its disk, virtual IP and program."),
        rows.length > 0 && table("Groups", ["Group", "State", "Node", "Virtual IP", "Details", mayChange && "Actions"], rows),
        (groups.length > 5 || filter || rows.length === 0) &&
            el("p", { role: "status", class: "count" }, filter && `${found.length} of `, count(groups.length, "group")),
        found.length > rows.length && el("button", { type: "button", onclick: () => page.remember({ all: true }) }, `Show all ${found.length} groups`));
}

export function overview(page) {
    const { cluster } = page;
    const { status } = cluster;
    return [
        !cluster.trouble && summaryView(cluster),
        groupTable(page),
        problemsView(page, "Problems"),
        status.nodes.length > 0 && el("div", { "data-key": "pair", class: "pair" }, nodes(page), quorum(status)),
        problemsView(page, "Notes"),
        sectionWith("Last events", el("a", { href: "#/events" }, "All events"), eventList(cluster.lastEvents(EVENTS), cluster.past)),
    ];
}
