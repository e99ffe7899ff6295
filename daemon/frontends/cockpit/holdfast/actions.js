// Changes of the cluster. Each shows first what would come of it, and is done when that still holds.
import { actButton, openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { candidateNodes, isMovable, isWanted, relationsOf, stoppedRequirements } from "./relations.js";
import { count, errorText, isUncertain } from "./words.js";

const BEST = "";

function moveText(move) {
    if (!move.to)
        return [el("strong", {}, move.group), " stays down: no node can take it"];
    return [el("strong", {}, move.group), move.from ? ` moves from ${move.from} to ${move.to}` : ` moves to ${move.to}`];
}

function moveItem(move) {
    return el("li", { class: move.to ? "" : "bad" }, moveText(move), move.reason && el("small", {}, move.reason));
}

// `rest`: what happens to groups that stay where they are, as a list of texts.
function forecastView(forecast, rest, isDeletion) {
    const items = [...forecast.moves.map(moveItem), ...rest.concat(forecast.warnings ?? []).map(text => el("li", {}, text))];
    return [
        el("h3", {}, "Preview"),
        el("ul", { class: "forecast" }, items),
        !forecast.moves.length && !isDeletion && el("p", {}, "No group will move."),
    ];
}

// One change on its way: the choice, its forecast, the answer. `plan` has
//   title, button(target), command(target), rest(forecast, target): see forecastView
//   targets: [value, text] to choose from, if there is a choice
//   done(target): what is told when it is done
//   isDeletion: the consequences in rest() must also be unchanged at the confirmation
class Change {
    constructor(cluster, plan, tell) {
        Object.assign(this, { cluster, plan, tell });
        this.target = plan.targets?.[0][0] ?? BEST;
        this.dialog = openDialog(plan.title, () => this.view());
        this.look();
    }

    // What counts in a forecast: its time does not, nor do its reasons, which quote the current load.
    essence() {
        return JSON.stringify([this.forecast.moves.map(move => [move.group, move.from, move.to]), this.plan.isDeletion && this.plan.rest()]);
    }

    // Returns whether what it shows has changed.
    async look() {
        const target = this.target;
        const before = this.forecast && this.shown;
        this.error = null;
        this.isLooking = true;
        this.dialog.redraw();
        try {
            if (this.plan.isDeletion)
                await this.cluster.reload();
            const forecast = await this.cluster.whatIf(this.plan.command(target));
            if (target !== this.target)
                return true;
            this.forecast = forecast;
        } catch (error) {
            if (target !== this.target)
                return true;
            this.forecast = null;
            this.error = error;
        }
        this.isLooking = false;
        this.dialog.redraw();
        this.shown = this.forecast && this.essence();
        return !this.forecast || this.shown !== before;
    }

    choose(target) {
        this.target = target;
        this.forecast = null;
        this.note = null;
        this.look();
    }

    async act() {
        if (await this.look()) {
            this.note = this.forecast && "The cluster has changed meanwhile. Review the new preview.";
            this.dialog.redraw();
            return;
        }
        if (!this.dialog.open)
            return;
        this.isActing = true;
        this.note = `${this.plan.title}: in progress. Closing this dialog does not cancel the operation.`;
        this.dialog.redraw();
        try {
            const remark = await this.cluster.command(this.plan.command(this.target));
            await this.cluster.reload();
            this.tell("good", this.plan.done(this.target) + (remark ? `: ${remark}` : "."));
            this.dialog.close();
        } catch (error) {
            if (!this.dialog.open)
                this.tell("bad", `${this.plan.title}: ${errorText(error)}`);
            this.error = error;
            this.note = isUncertain(error) && "The operation may have been carried out. Check the state before you repeat it.";
            this.isActing = false;
            this.dialog.redraw();
        }
    }

    targetField() {
        return el("label", {}, "To", el("select", { onchange: event => this.choose(event.target.value), disabled: this.isActing },
            this.plan.targets.map(([value, text]) => el("option", { value }, text))));
    }

    view() {
        const isReady = this.forecast && !this.isLooking && !this.isActing;
        return [
            this.plan.targets && this.targetField(),
            el("div", { "aria-live": "polite", "aria-busy": String(!!this.isLooking) },
                this.forecast ? forecastView(this.forecast, this.plan.rest(this.forecast, this.target), this.plan.isDeletion) : !this.error && el("p", {}, "Loading the preview…"),
                this.note && el("p", { class: "note" }, this.note)),
            this.error && el("p", { class: "bad message", role: "alert" }, errorText(this.error)),
            el("footer", {},
                el("button", { type: "button", onclick: () => this.dialog.close() }, this.isActing ? "Close" : "Cancel"),
                actButton(this.plan.button(this.target), isReady, () => this.act(), this.plan.isDeletion ? "danger" : "primary")),
        ];
    }
}

const isUp = node => node.state === 0;

const nodeChoices = nodes => [[BEST, "the best possible node"], ...nodes.map(node => [node, node])];

const to = target => target ? ` to ${target}` : "";
const on = target => target ? ` on ${target}` : "";

function startsOn(group, forecast, target) {
    if (group.parallel)
        return `${group.name} starts on each possible owner`;
    const node = forecast.moves.find(move => move.group === group.name)?.to || target || group.owner;
    return `${group.name} starts on ${node} with ${count(group.resources.length, "resource")}: ${group.resources.join(", ")}`;
}

// What can be done with a group in its present state, as [text of the button, what it does].
// A move offers `suggestedNode` first, if that node can take the group.
export function groupActions(cluster, group, tell, suggestedNode = BEST) {
    const { name } = group;
    const begin = plan => () => new Change(cluster, plan, tell);
    const nodes = isMovable(cluster, group) ? candidateNodes(cluster, group) : [];
    const otherNodes = nodes.filter(node => node !== group.owner);
    const move = begin({
        title: `Move ${name}`,
        targets: nodeChoices(otherNodes).sort(([a], [b]) => (b === suggestedNode) - (a === suggestedNode)),
        button: target => `Move ${name}${to(target)}`,
        command: target => ["group-move", name, target, []],
        rest: () => [],
        done: target => `Moved ${name}${to(target)}`,
    });
    const offline = begin({
        title: `Take ${name} offline`,
        button: () => `Take ${name} offline`,
        command: () => ["group-offline", name, "", []],
        rest: () => [`${name} stops, and stays off until it is brought online: ${group.resources.join(", ") || "no resources"}`],
        done: () => `${name} is offline`,
    });
    const online = begin({
        title: `Bring ${name} online`,
        targets: nodes.length > 0 ? nodeChoices(nodes) : undefined,
        button: target => `Bring ${name} online${on(target)}`,
        command: target => ["group-online", name, target, []],
        rest: (forecast, target) => [startsOn(group, forecast, target)],
        done: target => `${name} is online${on(target)}`,
    });
    // Holdfast would store these commands, and run them only after the maintenance.
    if (group.maintenance || cluster.status.maintenance)
        return [];
    const canStart = group.state !== 0 && group.resources.length > 0 && stoppedRequirements(cluster, group).length === 0;
    const canStop = group.state !== 1 || isWanted(cluster, group);
    return [otherNodes.length > 0 && ["Move…", move], canStart && ["Bring online…", online], canStop && ["Take offline…", offline]].filter(Boolean);
}

// `object` is "group:NAME", "resource:NAME", or "" for the cluster.
export function maintenanceAction(cluster, object, isOn, tell) {
    const name = object.replace(":", " ") || "the cluster";
    const verb = isOn ? "End maintenance" : "Start maintenance";
    return [`${verb}…`, () => new Change(cluster, {
        title: `${verb} of ${name}`,
        button: () => verb,
        command: () => ["cluster-maintenance", object, "", [`Maintenance=${isOn ? 0 : 1}`]],
        rest: () => [isOn ? `Holdfast reacts to failures of ${name} again, unless another maintenance covers them`
            : `Holdfast keeps monitoring ${name}, but does not restart or move resources that fail`],
        done: () => `${isOn ? "Ended" : "Started"} the maintenance of ${name}`,
    }, tell)];
}

const isStopped = resource => ["Offline", "Failed"].includes(resource.state_text);
const dependentsOf = (cluster, name) => cluster.status.resources.filter(other => other.dependencies.some(entry => entry.split("|").includes(name)));

function deletionTexts(resources) {
    return [
        ...resources.map(resource => `Resource ${resource.name} is deleted, with its settings and its checkpointed files`),
        ...resources.some(resource => resource.type === "physical-disk") ? ["The data on the shared disks is kept"] : [],
    ];
}

// Returns the action that deletes a group with its resources. Only a stopped group has it.
export function groupDeletion(cluster, group, tell) {
    const { name } = group;
    const resources = () => cluster.status.resources.filter(resource => resource.group === name);
    const canDelete = !group.instance_of && resources().every(isStopped) && (!isWanted(cluster, group) || group.state_text === "Failed");
    return canDelete && ["Delete…", () => new Change(cluster, {
        title: `Delete group ${name}`,
        isDeletion: true,
        button: () => `Delete ${name}`,
        command: () => ["group-delete", name, "", [], true],
        rest: () => [`Group ${name} is deleted`, ...deletionTexts(resources()),
            ...relationsOf(cluster, group).filter(it => !it.isOwn).map(it => `${name} is removed from ${it.property} of group ${it.other.name}`)],
        done: () => `Deleted group ${name}`,
    }, tell)];
}

export function resourceActions(cluster, group, resource, tell) {
    const { name } = resource;
    const action = (text, title, verb, rest, done) =>
        [text, () => new Change(cluster, { title, button: () => title, command: () => [verb, name, "", []], rest: () => rest, done: () => done }, tell)];
    const others = dependentsOf(cluster, name).length > 0 ? ", and so do the resources that need it" : "";
    const canStart = isStopped(resource) && stoppedRequirements(cluster, group).length === 0;
    return [
        resource.maintenance && !group.instance_of && maintenanceAction(cluster, `resource:${name}`, true, tell),
        canStart && action("Bring online…", `Bring ${name} online`, "resource-online", [`${name} starts after the resources that it needs`], `${name} is online`),
        resource.state_text !== "Offline" &&
            action("Take offline…", `Take ${name} offline`, "resource-offline", [`${name} stops${others}`], `${name} is offline`),
        resource.state_text === "Online" && action("Restart…", `Restart ${name}`, "resource-restart", [`${name} restarts${others}`], `Restarted ${name}`),
        isStopped(resource) && !group.instance_of && ["Delete…", () => new Change(cluster, {
            title: `Delete resource ${name}`,
            isDeletion: true,
            button: () => `Delete ${name}`,
            command: () => ["resource-delete", name, "", [], true],
            rest: () => [...deletionTexts([resource]), ...dependentsOf(cluster, name).map(other => `${other.name} no longer depends on ${name}, and may start without it`)],
            done: () => `Deleted resource ${name}`,
        }, tell)],
    ];
}

function staying(cluster, node, forecast) {
    const leaving = new Set(forecast.moves.map(move => move.group));
    return cluster.status.groups.filter(group => group.owner === node.name && !group.instance_of && !leaving.has(group.name))
            .map(group => `${group.name} stays on ${node.name}: no other node can take it`);
}

export function nodeActions(cluster, node, tell) {
    const { name } = node;
    const begin = plan => () => new Change(cluster, plan, tell);
    const isPaused = node.state === 2;
    if (isPaused) {
        return [["Resume…", begin({
            title: `Resume ${name}`,
            button: () => `Let ${name} take groups again`,
            command: () => ["node-resume", name, "", []],
            rest: () => [`${name} may take groups again`],
            done: () => `${name} takes groups again`,
        })]];
    }
    return isUp(node)
        ? [["Drain…", begin({
            title: `Drain ${name}`,
            button: () => `Move everything off ${name}`,
            command: () => ["node-pause", name, "", ["Drain=1"]],
            rest: forecast => [...staying(cluster, node, forecast), `${name} takes no groups until it is resumed`],
            done: () => `${name} is drained`,
        })]]
        : [];
}

// `actions` may contain false. A user who may not change the cluster gets no buttons.
export function actionButtons(cluster, actions, object) {
    return cluster.mayChange && el("div", { class: "actions" }, actions.filter(Boolean).map(([text, act]) =>
        el("button", { type: "button", "data-key": text, "aria-label": `${text} ${object}`, onclick: act }, text)));
}
