// Who changed the configuration, and the way back to how it was.
import { answerView } from "./answer.js";
import { actButton, openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { section } from "./table.js";
import { count, dateAndTime, errorText, withHiddenSecrets } from "./words.js";

const PAGE = 50;
const CHANGES_SHOWN = 5;

function valueText(value) {
    if (value === null)
        return "default";
    if (Array.isArray(value))
        return value.join(", ") || "none";
    return typeof value === "object" ? "(bytes)" : String(value);
}

function changeText(change) {
    if (change.kind === "key_created")
        return `${change.key}: new`;
    if (change.kind === "key_deleted")
        return `${change.key}: deleted`;
    const before = change.old_value === null ? "" : `${valueText(change.old_value)} → `;
    return `${change.key} ${change.name}: ${before}${valueText(change.new_value)}`;
}

// Going back to an update: what it would change is shown first, and done when that still holds.
class Rollback {
    constructor(page, sequence) {
        Object.assign(this, { page, sequence });
        this.dialog = openDialog(`Roll back to update ${sequence}`, () => this.view());
        this.look();
    }

    async look() {
        const before = JSON.stringify(this.steps);
        try {
            ({ changes: this.changes, warning: this.warning } = await this.page.cluster.ask("RedactedRollback", "tb", [this.sequence, true]));
            this.steps = this.changes.map(withHiddenSecrets);
        } catch (error) {
            this.steps = null;
            this.error = error;
        }
        this.dialog.redraw();
        return this.steps !== null && JSON.stringify(this.steps) === before;
    }

    async act() {
        this.isActing = true;
        this.dialog.redraw();
        if (!await this.look()) {
            this.isActing = false;
            this.note = "The configuration has changed meanwhile. Review the new list of changes.";
            this.dialog.redraw();
            return;
        }
        try {
            await this.page.cluster.ask("RollbackIfUnchanged", "tas", [this.sequence, this.changes]);
            this.page.tell("good", `The cluster is configured as after update ${this.sequence}.`);
            this.dialog.close();
        } catch (error) {
            this.error = error;
            this.isActing = false;
            this.dialog.redraw();
        }
    }

    steps = undefined;

    stepsView() {
        if (!this.steps)
            return !this.error && el("p", {}, "Loading the changes…");
        return this.steps.length
            ? [el("h3", {}, `This makes ${count(this.steps.length, "change")} at once`), el("ul", { class: "forecast" }, this.steps.map(text => el("li", {}, text)))]
            : el("p", {}, "Nothing to change: the cluster already has this configuration.");
    }

    view() {
        return [
            el("div", { "aria-live": "polite" }, this.stepsView(), [this.warning, this.note].filter(Boolean).map(text => el("p", { class: "note" }, text))),
            this.error && el("p", { class: "bad message", role: "alert" }, errorText(this.error)),
            el("footer", {},
                el("button", { type: "button", onclick: () => this.dialog.close() }, "Cancel"),
                actButton("Roll back the configuration", this.steps?.length > 0 && !this.isActing, () => this.act())),
        ];
    }
}

function updateItem(page, update, isNewest) {
    const texts = update.changes.map(changeText).map(withHiddenSecrets);
    const rest = texts.slice(CHANGES_SHOWN);
    return el("li", { "data-key": String(update.sequence) },
        el("div", { class: "title" }, el("strong", {}, `Update ${update.sequence}`), el("time", {}, dateAndTime(update.wall_time_ms)), update.node && `on ${update.node}`,
            !isNewest && page.cluster.mayChange && el("button", { type: "button", "aria-label": `Roll back to update ${update.sequence}…`, onclick: () => new Rollback(page, update.sequence) }, "Roll back to this…")),
        el("div", {}, update.cause),
        el("ul", {}, texts.slice(0, CHANGES_SHOWN).map(text => el("li", {}, text))),
        rest.length > 0 && el("details", {}, el("summary", {}, `${rest.length} more`), el("ul", {}, rest.map(text => el("li", {}, text)))));
}

function olderToo(page) {
    const shown = page.memory.limit || PAGE;
    page.remember({ limit: shown + PAGE });
}

export function changesView(page) {
    const limit = page.memory.limit || PAGE;
    const version = `${limit} ${page.cluster.status.quorum.last_sequence}`;
    const log = page.answer("log", version, () => page.cluster.ask("RedactedLog", "stu", ["", 0, limit]));
    return section("Configuration history",
        el("p", {}, "Newest first. A rollback restores the configuration as of that update. Groups move only if that configuration requires it."),
        answerView(log, updates => [
            updates.length ? el("ol", { class: "log" }, updates.map((update, i) => updateItem(page, update, i === 0))) : el("p", {}, "This node has no recorded changes."),
            updates.length >= limit && el("button", { type: "button", onclick: () => olderToo(page) }, "Show older changes"),
        ]));
}
