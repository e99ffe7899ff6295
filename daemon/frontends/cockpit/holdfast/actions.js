// Changes of the cluster. Each shows first what would come of it, and is done when that still holds.
import { actButton, openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { count, errorText } from "./words.js";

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
function forecastView(forecast, rest) {
    const items = [...forecast.moves.map(moveItem), ...rest.concat(forecast.warnings ?? []).map(text => el("li", {}, text))];
    return [
        el("h3", {}, "Preview"),
        el("ul", { class: "forecast" }, items),
        !forecast.moves.length && el("p", {}, "No group will move."),
    ];
}

// What counts in a forecast: its time does not.
const essence = forecast => JSON.stringify(forecast.moves);

// One change on its way: the choice, its forecast, the answer. `plan` has
//   title, button(target), command(target), rest(forecast, target): see forecastView
//   targets: [value, text] to choose from, if there is a choice
//   done(target): what is told when it is done
class Change {
    constructor(cluster, plan, tell) {
        Object.assign(this, { cluster, plan, tell });
        this.target = plan.targets?.[0][0] ?? BEST;
        this.dialog = openDialog(plan.title, () => this.view());
        this.look();
    }

    // Returns whether what it shows has changed.
    async look() {
        const target = this.target;
        const before = this.forecast && essence(this.forecast);
        this.error = null;
        this.isLooking = true;
        this.dialog.redraw();
        try {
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
        return !this.forecast || essence(this.forecast) !== before;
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
        this.isActing = true;
        this.note = `${this.plan.title}: in progress. Closing this dialog does not cancel the operation.`;
        this.dialog.redraw();
        try {
            const remark = await this.cluster.command(this.plan.command(this.target));
            this.tell("good", this.plan.done(this.target) + (remark ? `: ${remark}` : "."));
            this.dialog.close();
        } catch (error) {
            if (!this.dialog.open)
                this.tell("bad", `${this.plan.title}: ${errorText(error)}`);
            this.error = error;
            this.note = null;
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
                this.forecast ? forecastView(this.forecast, this.plan.rest(this.forecast, this.target)) : !this.error && el("p", {}, "Loading the preview…"),
                this.note && el("p", { class: "note" }, this.note)),
            this.error && el("p", { class: "bad message", role: "alert" }, errorText(this.error)),
            el("footer", {},
                el("button", { type: "button", onclick: () => this.dialog.close() }, this.isActing ? "Close" : "Cancel"),
                actButton(this.plan.button(this.target), isReady, () => this.act())),
        ];
    }
}

const isUp = node => node.state === 0;

function nodeChoices(status, except) {
    const nodes = status.nodes.filter(node => isUp(node) && node.name !== except);
    return [[BEST, "the best possible node"], ...nodes.map(node => [node.name, node.name])];
}

const to = target => target ? ` to ${target}` : "";
const on = target => target ? ` on ${target}` : "";

function startsOn(group, forecast, target) {
    const node = forecast.moves.find(move => move.group === group.name)?.to || target || group.owner;
    return `${group.name} starts on ${node} with ${count(group.resources.length, "resource")}: ${group.resources.join(", ")}`;
}

// What can be done with a group in its present state, as [text of the button, what it does].
export function groupActions(cluster, group, tell) {
    const { name } = group;
    const begin = plan => () => new Change(cluster, plan, tell);
    const move = begin({
        title: `Move ${name}`,
        targets: nodeChoices(cluster.status, group.owner),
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
        targets: nodeChoices(cluster.status, ""),
        button: target => `Bring ${name} online${on(target)}`,
        command: target => ["group-online", name, target, []],
        rest: (forecast, target) => [startsOn(group, forecast, target)],
        done: target => `${name} is online${on(target)}`,
    });
    const isOffline = group.state === 1;
    const isOnline = group.state === 0;
    return [["Move…", move], !isOnline && ["Bring online…", online], !isOffline && ["Take offline…", offline]].filter(Boolean);
}

function staying(cluster, node, forecast) {
    const leaving = new Set(forecast.moves.map(move => move.group));
    return cluster.status.groups.filter(group => group.owner === node.name && !leaving.has(group.name))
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

export function actionButtons(actions, object) {
    return el("div", { class: "actions" }, actions.map(([text, act]) =>
        el("button", { type: "button", "data-key": text, "aria-label": `${text} ${object}`, onclick: act }, text)));
}
