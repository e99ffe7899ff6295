// One group: its resources as a tree of what needs what, and why it is where it is.
import { actionButtons, groupActions } from "./actions.js";
import { answerView } from "./answer.js";
import { openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { section, table } from "./table.js";
import { badge, dateAndTime } from "./words.js";

function happenings(items) {
    return el("ol", { class: "events" }, [...items].reverse().map(it =>
        el("li", {}, el("time", {}, dateAndTime(it.wall_time_ms)), " ", it.text, it.cause && el("small", {}, it.cause))));
}

function explanationView(why) {
    const nodes = why.nodes.map(node => ({ key: node.node, cells: [node.node, badge(node.can ? "yes" : "no"), node.why] }));
    return [
        why.reason && el("p", {}, why.reason),
        why.because.length > 0 && el("ul", {}, why.because.map(text => el("li", {}, text))),
        nodes.length > 0 && [el("h3", {}, "Candidate nodes, best first"), table("Candidate nodes", ["Node", "Can run the group", "Why"], nodes)],
        why.moves.length > 0 && [el("h3", {}, "Last placement"), happenings(why.moves)],
        why.happened.length > 0 && el("details", { open: !!why.resource }, el("summary", {}, "Recent events"), happenings(why.happened)),
    ];
}

async function explainResource(page, resource) {
    const answer = {};
    const dialog = openDialog(`Why is ${resource.name} ${resource.state_text}?`, self => [
        el("div", { "aria-live": "polite" }, answerView(answer, explanationView)),
        el("footer", {}, el("button", { type: "button", onclick: () => self.close() }, "Close")),
    ]);
    try {
        answer.value = await page.cluster.ask("Why", "ss", ["", resource.name]);
    } catch (error) {
        answer.error = error;
    }
    dialog.redraw();
}

// Each resource with what it needs below it. One that several need is opened out once.
function tree(page, resources) {
    const byName = new Map(resources.map(resource => [resource.name, resource]));
    const needed = new Set(resources.flatMap(resource => resource.dependencies));
    const opened = new Set();
    const branch = name => {
        const resource = byName.get(name);
        if (!resource)
            return el("li", { "data-key": name }, `${name} (in another group)`);
        const isAgain = opened.has(name);
        opened.add(name);
        return el("li", { "data-key": name },
            el("div", { class: "resource" }, el("strong", {}, name), badge(resource.state_text), el("span", { class: "type" }, resource.type),
                !isAgain && el("button", { type: "button", "aria-label": `Why is ${name} ${resource.state_text}?`, onclick: () => explainResource(page, resource) }, "Why?"),
                !isAgain && resource.message && el("small", {}, resource.message)),
            resource.dependencies.length > 0 && (isAgain ? el("small", {}, "dependencies shown above") : el("ul", { "aria-label": `${name} needs` }, resource.dependencies.map(branch))));
    };
    return el("ul", { class: "tree" }, resources.filter(resource => !needed.has(resource.name)).map(resource => branch(resource.name)));
}

export function groupView(page, name) {
    const { status } = page.cluster;
    const group = status.groups.find(it => it.name === name);
    const back = el("p", {}, el("a", { href: "#/" }, "All groups"));
    if (!group)
        return [back, el("p", { class: "bad message" }, `There is no group ${name} any more.`)];
    const resources = status.resources.filter(resource => resource.group === name);
    const why = page.answer(`why ${name}`, JSON.stringify([group.state, group.owner, group.generation]),
        () => page.cluster.ask("Why", "ss", [name, ""]));
    return [
        back,
        el("div", { class: "title" }, el("h2", {}, name), badge(group.state_text), group.maintenance && badge("maintenance"),
            el("span", {}, group.moving_to ? `moving from ${group.owner} to ${group.moving_to}` : group.owner && `on ${group.owner}`),
            actionButtons(groupActions(page.cluster, group, page.tell), name)),
        section("Dependencies", resources.length ? tree(page, resources) : el("p", {}, "The group has no resources. See: holdfast resource create --help")),
        section("Placement", answerView(why, explanationView)),
    ];
}
