// Turns rows of the property table into fields, and the input into arguments of Configure.
import { linesOf } from "./fields.js";
import { SECRET_MARK, withHiddenSecrets } from "./words.js";

/** @typedef {import("./types.js").Field} Field */
/** @typedef {import("./types.js").Property} Property */
/** @typedef {import("./types.js").Value} Value */
/** @typedef {import("./form.js").Form} Form */

const NO_LIMIT = 4294967295;
const TIME_UNITS = ["ms", "s", "min", "h"];
// Shown without opening "More properties", as are all properties that have a value.
const COMMON = ["Description", "Dependencies", "PreferredOwners", "Requires"];

/** @param {Property} property */
function labelsOf(property) {
    if (property.kind === "boolean")
        return [["1", "Yes"], ["0", "No"]];
    return property.values.split(",").filter(Boolean).map(pair => pair.split("="));
}

/** @param {Property} property */
function rangeText(property) {
    const range = property.max >= NO_LIMIT ? `${property.min} or more` : `${property.min} to ${property.max}`;
    const time = TIME_UNITS.includes(property.unit) ? `, or a time such as ${property.unit === "h" ? "2d" : "5m"}` : "";
    const labels = labelsOf(property).map(([, label]) => label);
    const unit = ["", "hour"].includes(property.unit) ? "" : ` ${property.unit}`;
    return `${range}${unit}${time}${labels.length ? `, or ${labels.join(", ")}` : ""}`;
}

/**
 * @param {Property} property
 * @param {string} text
 */
function numberProblem(property, text) {
    const isInRange = /^\d+$/.test(text) && Number(text) >= property.min && Number(text) <= property.max;
    const isLabel = labelsOf(property).some(([, label]) => label.toLowerCase() === text.toLowerCase());
    const isTime = TIME_UNITS.includes(property.unit) && /^[\d.]+ ?(ms|s|m|min|h|d)$/i.test(text);
    return isInRange || isLabel || isTime ? "" : `Enter ${rangeText(property)}.`;
}

/**
 * @param {Property} property
 * @returns {Field}
 */
function plainField(property) {
    const labels = labelsOf(property);
    const label = labels.find(([number]) => number === property.default)?.[1];
    const standard = label ?? (property.default && `${property.default} ${property.unit}`.trim());
    const field = { id: `property ${property.type} ${property.name}`, label: property.name, required: property.required, secret: property.secret,
        help: property.help && `${property.help}.`, placeholder: standard && `Default: ${standard}` };
    if (property.kind === "list")
        return { ...field, kind: "list", placeholder: "One entry per line" };
    if (property.kind === "text")
        return { ...field, kind: "text" };
    if (labels.length > property.max - property.min)
        return { ...field, kind: "choice", choices: [["", field.placeholder || "Default"], ...labels] };
    return { ...field, kind: "text", help: `${field.help} Values: ${rangeText(property)}.`, check: text => numberProblem(property, text.trim()) };
}

// The fields and the input of one property.
export class PropertyInput {
    /**
     * @param {Form} form
     * @param {Property} property
     * @param {{current?: Value, extra?: Partial<Field>}} options
     */
    constructor(form, property, { current, extra }) {
        this.form = form;
        this.property = property;
        const text = [current ?? []].flat().join("\n");
        const isProminent = current !== undefined || property.required || COMMON.includes(property.name) ||
            (property.scope === "parameter" && property.secret);
        /** @type {Field} */
        this.field = { ...plainField(property), initial: text, advanced: !isProminent, ...extra };
        /** @type {Field | null} A hidden value changes only after the user has chosen how. */
        this.mode = null;
        /** @type {Promise<void> | undefined} Resolves when fields() is complete. */
        this.ready = undefined;
        this.isHidden = text.includes(SECRET_MARK);
        if (this.isHidden) {
            const choices = [["", "Keep the hidden value"], ["add", "Add entries"], ["replace", "Replace the whole value"], ["remove", "Remove the value"]]
                    .filter(([mode]) => (mode !== "add" || property.kind === "list") && (mode !== "remove" || !property.required));
            this.mode = { id: `${this.field.id} mode`, label: property.name, kind: "choice", choices, help: `${this.field.help} Current value: ${withHiddenSecrets(text)}` };
            this.field = { ...this.field, label: `New ${property.name}`, initial: "", help: "", required: true, secret: true };
        }
    }

    modeValue() {
        return this.mode ? this.form.value(this.mode) : "";
    }

    fields() {
        if (!this.mode)
            return [this.field];
        return ["add", "replace"].includes(this.modeValue()) ? [this.mode, this.field] : [this.mode];
    }

    // The preview cannot show the difference between two hidden values.
    notes() {
        const effect = { add: "keeps its hidden entries, and gets the new entries", replace: "is replaced completely", remove: "is removed" }[this.modeValue()];
        return effect ? [`${this.property.name} ${effect}.`] : [];
    }

    isChanged() {
        return this.form.isChanged(this.mode ?? this.field);
    }

    /** @returns {Value | null} The new value, or null for the default. */
    value() {
        const text = this.form.value(this.field);
        if (this.modeValue() === "remove" || !text.trim())
            return null;
        if (this.property.kind !== "list")
            return this.field.secret ? text : text.trim();
        const items = linesOf(text).map(line => this.field.secret ? line : line.trim());
        return this.modeValue() === "add" ? [SECRET_MARK, ...items] : items;
    }
}

/**
 * Previews or applies the inputs that the user has changed. Other properties are not sent, and so keep their values.
 * @param {import("./types.js").Cluster} cluster
 * @param {{verb: string, object: string, inputs: PropertyInput[], fixed?: string[], seen?: import("./types.js").Settings}} change
 * `seen` makes the change fail if another command has changed one of its properties.
 * @param {boolean} isDryRun
 * @returns {Promise<import("./types.js").Outcome>}
 */
export function configure(cluster, { verb, object, inputs, fixed = [], seen }, isDryRun) {
    const texts = [...fixed];
    const lists = [];
    for (const input of inputs.filter(candidate => candidate.isChanged())) {
        const { name } = input.property;
        const value = input.value();
        if (Array.isArray(value))
            lists.push([name, value]);
        else
            texts.push(value === null ? name : `${name}=${value}`);
    }
    return cluster.ask("ConfigureIfUnchanged", "ssasa{sas}sb", [verb, object, texts, Object.fromEntries(lists), seen ? JSON.stringify(seen) : "", isDryRun]);
}
