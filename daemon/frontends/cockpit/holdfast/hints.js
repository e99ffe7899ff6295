// Shows a hint of holdfastd. A command for which the page has a view or a button becomes that link or button.
import { groupActions, maintenanceAction, nodeActions, resourceActions } from "./actions.js";
import { el } from "./dom.js";
import { drill } from "./drill.js";
import { addResource, editProperties } from "./edit.js";
import { prepareStorage } from "./prepare.js";

/** @typedef {import("./types.js").Page} Page */
/** @typedef {{label: string, path?: string[], act?: () => void}} Control A link has `path`, and a button has `act`. */

// A command follows a colon and ends with its sentence, or is quoted. Its arguments are quoted as for a shell.
const COMMAND = /(?<=: )holdfast (?:'[^']*'|\\'|[^'\\])+?(?=\. |$)|'holdfast [a-z -]+'/g;
const WORD = /(?:'[^']*'|\\'|[^ '\\])+/g;
const FOR_ANOTHER_NODE = /\bon (another|that) \w+(, run)?: $/i;

/** @type {Map<string, string>} */
const VIEWS = new Map([["postmortem", "failovers"], ["watch", "events"], ["log", "changes"], ["cluster check", "check"], ["quorum status", "quorum"],
    ["node list", "nodes"], ["network list", "networks"], ["disk list", "disks"]]);

/** @param {string} command */
const argumentsOf = command => (command.match(WORD) ?? []).slice(1).map(word => word.replace(/'([^']*)'|\\(')/g, "$1$2"));

/**
 * Returns the action as a button, if the object offers it now.
 * @param {string} label
 * @param {any[]} actions Pairs of a text and a function, or false.
 * @param {string} text
 * @returns {Control | undefined}
 */
function offered(label, actions, text) {
    const action = actions.find(candidate => candidate?.[0] === text);
    return action && { label, act: action[1] };
}

/**
 * @param {Page} page
 * @param {string[]} words The arguments of `holdfast`.
 * @param {string} subject The group that a command without a name refers to.
 * @returns {Control | undefined}
 */
function linkFor(page, words, subject) {
    const { groups, resources } = page.cluster.status;
    const [noun, verb, name] = words;
    const place = VIEWS.get(words.join(" "));
    const view = place && page.viewName(place);
    if (view)
        return { label: `the ${view} view`, path: [place] };
    const groupOfResource = resources.find(resource => resource.name === name)?.group;
    const wanted = new Map([["why group", name], ["why resource", groupOfResource], ["resource show", groupOfResource], ["resource list", subject]])
            .get(`${noun} ${verb}`);
    const group = groups.find(candidate => candidate.name === wanted);
    return group && { label: `the view of ${group.name}`, path: ["groups", group.name] };
}

/**
 * @param {Page} page
 * @param {string[]} words
 * @param {string} subject
 * @returns {Control | undefined}
 */
function buttonFor(page, [noun, verb, ...rest], subject) {
    const { cluster, tell } = page;
    const { status } = cluster;
    const command = [noun, verb, ...rest].join(" ");
    if (command === "cluster show")
        return { label: "Cluster properties…", act: () => editProperties(page, { kind: "cluster", name: "" }) };
    if (noun === "cluster" && verb === "maintenance" && rest[0] === "--off" && rest.length <= 2)
        return offered("End maintenance…", [maintenanceAction(cluster, rest[1] ?? "", true, tell)], "End maintenance…");
    const subjectGroup = status.groups.find(group => group.name === subject);
    if (command === "resource create --help" && subjectGroup)
        return { label: `Add a resource to ${subject}…`, act: () => addResource(page, subjectGroup) };

    const unprepared = noun === "group" && verb === "prepare" && rest[1] === "--move-data" && status.groups.find(group => group.name === rest[0]);
    if (unprepared && cluster.isRoot)
        return { label: "Prepare storage…", act: () => prepareStorage(page, unprepared) };

    // The buttons have no equivalent for options such as --force.
    const [name = subject, target] = rest;
    if (rest.length > (verb === "move" ? 2 : 1) || target?.startsWith("--"))
        return undefined;
    const resource = noun === "resource" && status.resources.find(candidate => candidate.name === name);
    const group = status.groups.find(candidate => resource ? candidate.name === resource.group : noun === "group" && candidate.name === name);
    const node = noun === "node" && status.nodes.find(candidate => candidate.name === name);
    if (group && verb === "drill")
        return { label: `Drill ${name}…`, act: () => drill(cluster, name) };
    const actions = resource ? resourceActions(cluster, group, resource, tell)
        : group ? groupActions(cluster, group, tell, target) : node ? nodeActions(cluster, node, tell) : [];
    const texts = new Map([["move", [`Move ${name}…`, "Move…"]], ["online", [`Bring ${name} online…`, "Bring online…"]],
        ["offline", [`Take ${name} offline…`, "Take offline…"]], ["restart", [`Restart ${name}…`, "Restart…"]], ["resume", [`Resume ${name}…`, "Resume…"]]]).get(verb);
    return texts && offered(texts[0], actions, texts[1]);
}

/**
 * Returns the hint as a list of texts and elements. Pass only hints: other texts can contain the output of a user's program.
 * @param {Page} page
 * @param {string} hint
 * @param {string} [subject] The group that the hint concerns.
 * @returns {(string | HTMLElement)[]} Empty if the hint only refers to the current view.
 */
export function hintView(page, hint, subject = "") {
    const parts = [];
    let done = 0;
    for (const { 0: found, index } of hint.matchAll(COMMAND)) {
        const before = hint.slice(done, index);
        const command = found.startsWith("'") ? found.slice(1, -1) : found;
        const words = argumentsOf(command);
        const control = !FOR_ANOTHER_NODE.test(before) &&
            (linkFor(page, words, subject) || (page.cluster.mayChange && buttonFor(page, words, subject)));
        done = index + found.length;
        if (!control) {
            parts.push(before, el("code", {}, command));
        } else if (control.path) {
            const href = page.link(...control.path);
            if (href === page.link(...page.path) && hint === before + found && /^Show [\w ]+ with: $/.test(before))
                return [];
            parts.push(before.replace(/\bwith:? $/, "in ").replace(/\b(run|use):? $/, "open "), el("a", { href }, control.label));
        } else {
            // A sentence such as "Start it with:" would only repeat the label.
            const lead = /^(Start|Resume) [\w ]+ with: $/.test(before) ? "" : before.replace(/\brun\b([\w ]*):? $/, "choose$1: ");
            parts.push(lead, el("button", { type: "button", class: "link", onclick: control.act }, control.label));
        }
    }
    return [...parts, hint.slice(done)].filter(Boolean);
}
