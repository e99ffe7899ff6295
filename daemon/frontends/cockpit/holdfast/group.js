// One group: the reason for its state, its resources and their dependencies, its relations, and its recent events.
import { actionButtons, groupActions, groupDeletion, maintenanceAction, resourceActions } from "./actions.js";
import { answerView } from "./answer.js";
import { openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { drill } from "./drill.js";
import { addResource, editProperties } from "./edit.js";
import { eventList } from "./events.js";
import { valueText } from "./form.js";
import { dependencyPicture } from "./graph.js";
import { causeView, serviceBadge } from "./health.js";
import { prepareStorage } from "./prepare.js";
import { nodesText, relationsView, restrictions } from "./relations.js";
import { factList, section, sectionWith, table } from "./table.js";
import { badge, dateAndTime, groupBadges, spaceText } from "./words.js";

const EVENTS = 10;
// The padding and borders of a section, and the width above which two sections share a row.
const SECTION_EDGES = 34;
const PAIR_WIDTH_MIN = 860;

function happenings(items) {
    return el("ol", { class: "events" }, [...items].reverse().map(it =>
        el("li", {}, el("time", {}, dateAndTime(it.wall_time_ms)), " ", it.text, it.cause && el("small", {}, it.cause))));
}

function reasonView(why) {
    return [
        [...new Set(why.because)].map(text => el("p", {}, text)),
        why.state === "Online" && why.reason && el("small", {}, why.reason),
    ];
}

function placementView(why) {
    const nodes = why.nodes.map(node => ({ key: node.node, cells: [node.node, node.can ? "yes" : "no", node.why] }));
    return [
        nodes.length > 0 && [el("h3", {}, "Candidate nodes, best first"), table("Candidate nodes", ["Node", "Allowed", "Why"], nodes)],
        why.moves.length > 0 && el("details", {}, el("summary", {}, "Earlier placements"), happenings(why.moves)),
    ];
}

function settingsView({ values }) {
    const facts = Object.entries(values).filter(([name, value]) => !["Group", "PersistentState", "InstanceOf"].includes(name) && value.length > 0);
    return facts.length > 0 ? factList(facts.map(([name, value]) => [name, valueText(value)])) : el("p", {}, "All properties have their default values.");
}

async function explainResource(page, resource) {
    const answer = {};
    const dialog = openDialog(`Why is ${resource.name} ${resource.state_text}?`, self => [
        el("div", { "aria-live": "polite" }, answerView(answer, ([why, settings]) => [
            reasonView(why),
            el("h3", {}, "Properties"), settingsView(settings),
            why.happened.length > 0 && [el("h3", {}, "Recent events"), happenings(why.happened)],
        ])),
        el("footer", {}, el("button", { type: "button", onclick: () => self.close() }, "Close")),
    ]);
    try {
        answer.value = await Promise.all([page.cluster.ask("Why", "ss", ["", resource.name]), page.cluster.ask("Settings", "ss", ["resource", resource.name])]);
    } catch (error) {
        answer.error = error;
    }
    dialog.redraw();
}

function resourceRow(page, group, resource) {
    const { name, type } = resource;
    const edit = !group.instance_of && ["Edit…", () => editProperties(page, { kind: "resource", name, type, group })];
    const pending = resource.pending_changes.length > 0 && `Restart to apply: ${resource.pending_changes.join(", ")}`;
    const address = type === "ip-address" && page.answer(`address ${name}`, page.cluster.valuesVersion,
        () => page.cluster.ask("Settings", "ss", ["resource", name])).value?.values.Address;
    return {
        key: name,
        cells: [el("div", {}, name, address && el("small", {}, address)),
            el("div", {}, badge(resource.state_text), " ",
                el("button", { type: "button", class: "link", "aria-label": `Why is ${name} ${resource.state_text}?`, onclick: () => explainResource(page, resource) }, "Why?"),
                [resource.message, resource.space && spaceText(resource.space), pending].map(text => text && el("small", {}, text))),
            type, resource.dependencies.map(entry => entry.replaceAll("|", " or ")).join(", "),
            actionButtons(page.cluster, [edit, ...resourceActions(page.cluster, group, resource, page.tell)], name)],
    };
}

function resourcesView(page, group, resources) {
    const { cluster } = page;
    const add = cluster.mayChange && !group.instance_of && el("button", { type: "button", onclick: () => addResource(page, group) }, "Add a resource…");
    return sectionWith("Resources", add, resources.length > 0
        ? table("Resources", ["Resource", "State", "Type", "Needs", cluster.mayChange && "Actions"], resources.map(resource => resourceRow(page, group, resource)))
        : el("p", {}, "The group has no resources."));
}

function titleView(page, group, resources, service) {
    const { cluster } = page;
    const { name } = group;
    const canPrepare = cluster.isRoot && group.state_text !== "Online" && resources.some(resource => resource.type === "filesystem");
    const nodes = nodesText(cluster, group);
    return el("div", { "data-key": "title", class: "title" }, el("h2", {}, name), groupBadges(group, service && serviceBadge(service)),
        el("span", {}, group.moving_to ? `moving from ${group.owner} to ${group.moving_to}` : nodes && `on ${nodes}`),
        actionButtons(cluster, [
            canPrepare && ["Prepare storage…", () => prepareStorage(page, group)],
            ...groupActions(cluster, group, page.tell),
            !group.instance_of && ["Drill…", () => drill(cluster, name)],
            !group.instance_of && maintenanceAction(cluster, `group:${name}`, group.maintenance, page.tell),
            !group.instance_of && ["Edit…", () => editProperties(page, { kind: "group", name, group })],
            groupDeletion(cluster, group, (kind, text) => kind === "good" ? page.visit([], text) : page.tell(kind, text)),
        ], name));
}

export function groupView(page, name) {
    const { cluster } = page;
    const { status } = cluster;
    const group = status.groups.find(it => it.name === name);
    const back = el("p", {}, el("a", { href: "#/" }, "All groups"));
    if (!group)
        return [back, el("p", { class: "bad message" }, status.phase === "member" ? `There is no group ${name} any more.` : `This node does not know the state of ${name}.`)];
    const resources = status.resources.filter(resource => resource.group === name);
    const version = JSON.stringify([status.epoch, status.quorum.last_sequence, group.state, !cluster.trouble]);
    const why = page.answer(`why ${name}`, version, () => cluster.ask("Why", "ss", [name, ""]));
    const settings = page.answer(`settings ${name}`, version, () => cluster.ask("Settings", "ss", ["group", name]));
    const members = status.groups.filter(it => it === group || it.instance_of === name);
    const service = status.health.services.find(it => it.name === name);
    const isPair = page.width >= PAIR_WIDTH_MIN && resources.length > 0;
    return [
        back,
        titleView(page, group, resources, service),
        el("div", { "data-key": "halves", class: isPair ? "halves two" : "halves" },
            section("State",
                service && causeView(page, service),
                group.state_text === "Online" && el("p", {}, "All resources are online."),
                restrictions(cluster, group).map(text => el("p", {}, text)),
                answerView(why, value => [reasonView(value), placementView(value)])),
            resources.length > 0 && section("Dependencies", dependencyPicture(resources, (isPair ? page.width / 2 - 8 : page.width) - SECTION_EDGES))),
        resourcesView(page, group, resources),
        relationsView(page, group),
        section("Properties", answerView(settings, settingsView)),
        section("Recent events", eventList(cluster.lastEvents(EVENTS, new Set(members.flatMap(it => [it.name, ...it.resources]))), cluster.past)),
    ];
}
