// The cluster at a glance: what is wrong first, then nodes, quorum, groups and what happened last.
import { actionButtons, groupActions, nodeActions } from "./actions.js";
import { createService } from "./create.js";
import { el } from "./dom.js";
import { eventList } from "./events.js";
import { nodesText, restrictions } from "./relations.js";
import { section, sectionWith, table } from "./table.js";
import { badge, count, groupBadges } from "./words.js";
import { pathList } from "./quorum.js";

const ROWS = 20;
const EVENTS = 10;

function warnings(status) {
    const left = status.left.map(it => el("li", {}, `${it.resource} on ${it.node}: ${it.what}`, it.remedy && el("small", {}, it.remedy)));
    const items = [...status.warnings.map(text => el("li", {}, text)), ...left];
    return items.length > 0 && el("section", { "data-key": "warnings", class: "warnings", "aria-label": "Warnings" },
        el("h2", {}, count(items.length, "warning")), el("ul", {}, items));
}

function nodes(page) {
    const { cluster } = page;
    const { status } = cluster;
    const rows = status.nodes.map(node => {
        const groups = status.groups.filter(group => group.owner === node.name).length;
        const remarks = [node.quorum_owner && "holds the quorum", ...node.obstacles.map(it => `${it.resource ? it.resource + ": " : ""}${it.why}`)];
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
    return section("Quorum", el("p", {}, badge(state), " ", reason || `held by ${owner}`), pathList(paths),
        el("p", {}, el("a", { href: "#/quorum" }, "More about the quorum")));
}

// What needs somebody first: failed, then on its way, then offline, then online.
const URGENCY = { 2: 0, 3: 1, 4: 2, 1: 3, 0: 4 };
const byUrgency = (a, b) => (URGENCY[a.state] ?? 0) - (URGENCY[b.state] ?? 0) || a.name.localeCompare(b.name, undefined, { numeric: true });

function matches(group, words) {
    const text = [group.name, group.owner, group.state_text, ...group.resources].join(" ").toLowerCase();
    return words.every(word => text.includes(word));
}

function groupRow(page, group) {
    const where = group.moving_to ? `${group.owner} → ${group.moving_to}` : nodesText(page.cluster, group);
    const notes = group.parallel || group.instance_of ? [] : restrictions(page.cluster, group).map(text => el("small", {}, text));
    return {
        key: group.name,
        cells: [el("a", { href: page.link("groups", group.name) }, group.name),
            groupBadges(group), where, group.reason || notes.length > 0 ? el("div", {}, group.reason, notes) : "",
            actionButtons(page.cluster, groupActions(page.cluster, group, page.tell), group.name)],
    };
}

function groups(page) {
    const { groups } = page.cluster.status;
    const words = page.memory.filter?.toLowerCase().split(/\s+/).filter(Boolean) || [];
    const found = groups.filter(group => matches(group, words)).sort(byUrgency);
    const shown = page.memory.all ? found : found.slice(0, ROWS);
    const find = el("label", { class: "find" }, "Find", el("input", {
        type: "search",
        placeholder: "name, node, state or resource",
        oninput: event => page.remember({ filter: event.target.value }),
    }));
    const create = page.cluster.mayChange && el("button", { type: "button", class: "primary", onclick: () => createService(page) }, "Create a service…");
    return sectionWith("Groups", create, groups.length > 5 && find,
        el("p", { role: "status", class: "count" }, words.length ? `${found.length} of ${count(groups.length, "group")}` : count(groups.length, "group")),
        found.length > 0 && table("Groups", ["Group", "State", "Node", "Reason", page.cluster.mayChange && "Actions"], shown.map(group => groupRow(page, group))),
        found.length > shown.length && el("button", { type: "button", onclick: () => page.remember({ all: true }) }, `Show all ${found.length} groups`));
}

export function overview(page) {
    const { cluster } = page;
    return [
        warnings(cluster.status),
        el("div", { "data-key": "pair", class: "pair" }, nodes(page), quorum(cluster.status)),
        groups(page),
        section("Last events", eventList(cluster.lastEvents(EVENTS), cluster.past)),
    ];
}
