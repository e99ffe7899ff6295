// A dialog that collects values, shows the cluster's preview, and then applies the change.
import { Answers } from "./answer.js";
import { openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { diskWarnings, fieldView, problemOf } from "./fields.js";
import { factList } from "./table.js";
import { capitalized, errorText, isUncertain, withHiddenSecrets } from "./words.js";

/** @typedef {import("./types.js").Field} Field */
/** @typedef {import("./types.js").Outcome} Outcome */

/**
 * @typedef {object} Plan
 * @property {string} title
 * @property {string} button The text of the button that applies the change.
 * @property {() => Field[]} fields May depend on the current values.
 * @property {(isDryRun: boolean) => Promise<Outcome>} submit
 * @property {(outcome: Outcome) => void} done
 * @property {() => string[]} [notes] Further consequences, for the preview.
 * @property {(name: string) => string} [before] The current value of a property, for the preview.
 */

const URL_WITH_LOGIN = /:\/\/.*@/;
// The titles and notes of a preview already state these properties.
const NOT_IN_PREVIEW = ["Group", "PersistentState"];

/**
 * Returns a text for comparing previews. It omits the readiness and the reason of a move, because they quote measurements.
 * @param {Outcome | null} outcome
 */
const essence = outcome => JSON.stringify({ ...outcome, readiness: null, moves: outcome?.moves.map(move => [move.group, move.to]) });

/** @param {import("./types.js").Value | null | undefined} value */
export function valueText(value) {
    if (value === null || value === undefined)
        return "(default)";
    return withHiddenSecrets([value].flat().join("\n")) || "(empty)";
}

export class Form {
    /** @type {Map<string, string>} Only the values that the user has changed. */
    values = new Map();
    /** @type {Set<string>} */
    revealed = new Set();
    /** @type {Plan | null} */
    plan = null;
    /** @type {Outcome | null} */
    preview = null;
    error = "";
    note = "";
    isBusy = false;
    isApplying = false;
    showsProblems = false;
    diskSearches = 0;

    /**
     * Opens the dialog.
     * @param {import("./types.js").Page} page
     * @param {string} title
     * @param {(form: Form) => Promise<Omit<Plan, "title">>} load
     */
    constructor(page, title, load) {
        this.page = page;
        this.title = title;
        this.load = load;
        this.draftKey = `holdfast draft ${title}`;
        this.answers = new Answers(() => this.dialog.redraw());
        this.dialog = openDialog(title, () => this.view());
        this.dialog.classList.add("wide");
        this.dialog.addEventListener("close", () => sessionStorage.removeItem(this.draftKey));
        this.start();
    }

    async start() {
        await this.attempt(async () => {
            this.plan = { ...await this.load(this), title: this.title };
            this.restoreDraft();
        });
        this.focus(".message[tabindex], .field :is(input, select, textarea)");
    }

    /** @param {Field} field */
    value(field) {
        return this.values.get(field.id) ?? field.initial ?? "";
    }

    /** @param {Field} field */
    isChanged(field) {
        return this.value(field) !== (field.initial ?? "");
    }

    /**
     * @param {Field} field
     * @param {string} value
     */
    set(field, value) {
        this.values.set(field.id, value);
        if (!this.isChanged(field))
            this.values.delete(field.id);
        this.saveDraft();
        this.dialog.redraw();
    }

    /** @param {Field} field */
    problem(field) {
        return this.showsProblems ? problemOf(field, this.value(field)) : "";
    }

    /** @param {Field} field */
    reveal(field) {
        if (!this.revealed.delete(field.id))
            this.revealed.add(field.id);
        this.dialog.redraw();
    }

    disks() {
        return this.answers.get("disks", this.diskSearches, () => this.page.cluster.ask("SharedDisks", "", []));
    }

    searchDisks() {
        ++this.diskSearches;
        this.answers.clear();
        this.dialog.redraw();
    }

    // Cockpit reloads the page after it has lost its connection. The draft survives that, but never has secrets.
    saveDraft() {
        const fields = (this.plan?.fields() ?? []).filter(field => this.isChanged(field) && !field.secret && !field.isPrivate &&
            !URL_WITH_LOGIN.test(this.value(field)));
        sessionStorage.setItem(this.draftKey, JSON.stringify(fields.map(field => [field.id, field.initial ?? "", this.value(field)])));
    }

    restoreDraft() {
        for (const [id, initial, value] of JSON.parse(sessionStorage.getItem(this.draftKey) ?? "[]")) {
            // A draft must not overwrite a value that another administrator has changed since then.
            if (this.plan?.fields().some(field => field.id === id && (field.initial ?? "") === initial))
                this.values.set(id, value);
        }
        if (this.values.size > 0)
            this.note = "Your unsaved input was restored, except secrets and properties that have changed in the cluster.";
    }

    /** @param {string} selector */
    focus(selector) {
        const element = this.dialog.querySelector(selector);
        element?.closest("details")?.setAttribute("open", "");
        element?.focus();
    }

    /**
     * After an error, the form shows its fields again, with all input.
     * @param {() => Promise<void>} step
     */
    async attempt(step) {
        this.isBusy = true;
        this.error = "";
        this.dialog.redraw();
        try {
            await step();
        } catch (error) {
            this.preview = null;
            this.error = errorText(error);
            if (this.isApplying && isUncertain(error))
                this.error += " — The change may have been applied. Preview it again when the connection is back.";
            if (this.isApplying && !this.dialog.open)
                this.page.tell("bad", `${this.title}: ${this.error}`);
        }
        this.isBusy = false;
        this.isApplying = false;
        this.dialog.redraw();
    }

    /** @param {Plan} plan */
    async showPreview(plan) {
        this.showsProblems = true;
        this.note = "";
        if (plan.fields().some(field => this.problem(field))) {
            this.error = "";
            this.dialog.redraw();
            this.focus("[aria-invalid]");
            return;
        }
        await this.attempt(async () => {
            this.preview = await plan.submit(true);
        });
        this.focus(".message[tabindex], h3");
    }

    /** @param {Plan} plan */
    async apply(plan) {
        await this.attempt(async () => {
            const current = await plan.submit(true);
            if (essence(current) !== essence(this.preview)) {
                this.preview = current;
                this.note = "The cluster has changed meanwhile. Review the new preview.";
                return;
            }
            if (!this.dialog.open)
                return; // The user has cancelled.
            this.note = "";
            this.isApplying = true;
            this.dialog.redraw();
            const outcome = await plan.submit(false);
            await this.page.cluster.reload();
            this.dialog.close();
            plan.done(outcome);
        });
        this.focus(".message[tabindex], h3");
    }

    /** @param {Event} event */
    onSubmit(event) {
        event.preventDefault();
        if (this.isBusy)
            return;
        if (!this.plan)
            this.start();
        else if (this.preview)
            this.apply(this.plan);
        else
            this.showPreview(this.plan);
    }

    back() {
        this.preview = null;
        this.note = "";
        this.dialog.redraw();
        this.focus(".field :is(input, select, textarea)");
    }

    /** @param {Plan} plan */
    fieldsView(plan) {
        const fields = plan.fields();
        const advanced = fields.filter(field => field.advanced);
        // The values must not change between the request and its preview.
        return el("div", { "data-key": "fields", inert: this.isBusy },
            fields.filter(field => !field.advanced).map(field => fieldView(this, field)),
            advanced.length > 0 && el("details", { "data-key": "advanced" }, el("summary", {}, `More properties (${advanced.length})`),
                advanced.map(field => fieldView(this, field))));
    }

    /**
     * @param {Plan} plan
     * @param {Outcome} preview
     */
    previewView(plan, preview) {
        const moves = preview.moves.map(move => move.to ? `${move.group} moves to ${move.to}.` : `No node can take ${move.group}.`);
        const warnings = [preview.remark, ...preview.warnings, ...plan.fields().flatMap(field => diskWarnings(this, field))];
        const fields = plan.fields();
        const label = (/** @type {string} */ name, /** @type {string} */ text) =>
            fields.find(field => field.label === name)?.choices?.find(([value]) => value === text)?.[1] ?? text;
        const notes = [...plan.notes?.() ?? [], ...moves];
        return el("div", { "data-key": "preview", class: "preview" },
            el("h3", { tabindex: "-1" }, "Preview"),
            notes.length > 0 && el("ul", {}, notes.map(text => el("li", {}, text))),
            warnings.filter(Boolean).map(text => el("p", { class: "note" }, text)),
            !!preview.readiness?.length && el("div", { class: "note readiness" }, el("strong", {}, "Readiness problems"),
                el("ul", {}, preview.readiness.map(({ nodes, text }) => el("li", {}, `On ${nodes.join(", ")}: ${text}`)))),
            preview.changes.map(change => [
                el("h4", {}, capitalized(change.action)),
                factList(Object.entries(change.properties).filter(([name]) => !NOT_IN_PREVIEW.includes(name)).map(([name, value]) =>
                    [name, plan.before ? `${label(name, plan.before(name))} → ${label(name, valueText(value))}` : label(name, valueText(value))])),
            ]));
    }

    view() {
        const { plan, preview } = this;
        const next = plan && this.isBusy && !preview ? "Checking…" : plan && preview ? plan.button : plan ? "Preview" : "Try again";
        return el("form", { novalidate: true, "aria-busy": String(this.isBusy), onsubmit: (/** @type {Event} */ event) => this.onSubmit(event) },
            el("div", { "data-key": "notices", role: "status" },
                this.page.cluster.trouble && el("p", { class: "note" }, "The connection to the cluster is lost. Your input is kept."),
                this.note && el("p", { class: "note" }, this.note),
                this.isApplying && el("p", { class: "note" }, "In progress. Closing this dialog does not cancel the operation."),
                !plan && this.isBusy && el("p", {}, "Loading…")),
            this.error && el("p", { "data-key": "error", class: "bad message", role: "alert", tabindex: "-1" }, this.error),
            plan && (preview ? this.previewView(plan, preview) : this.fieldsView(plan)),
            el("footer", { "data-key": "footer" },
                el("button", { type: "button", "data-key": "cancel", onclick: () => this.dialog.close() }, this.isApplying ? "Close" : "Cancel"),
                preview && !this.isBusy && el("button", { type: "button", "data-key": "back", onclick: () => this.back() }, "Back"),
                (plan || this.error) && el("button", { type: "submit", "data-key": "next", class: "primary", "aria-disabled": String(this.isBusy) }, next)));
    }
}
