// Draws and validates the fields of a form.
import { answerView } from "./answer.js";
import { el } from "./dom.js";

/** @typedef {import("./types.js").Field} Field */
/** @typedef {import("./form.js").Form} Form */
/** @typedef {{identity: string, size_bytes: number, problem: string, contents: string}} Disk */

/**
 * Returns the items of a list field.
 * @param {string} text
 */
export const linesOf = text => text.split("\n").filter(line => line.trim());

/**
 * Returns why the value is invalid, or "". The cluster checks the remaining rules for the preview.
 * @param {Field} field
 * @param {string} value
 */
export function problemOf(field, value) {
    if (!value.trim())
        return field.required ? `${field.label} is required.` : "";
    return field.check?.(value) ?? "";
}

/**
 * @param {Form} form
 * @param {Field} field
 * @param {string} id
 */
function control(form, field, id) {
    const isMasked = field.secret && !form.revealed.has(field.id);
    const value = form.value(field);
    const common = {
        id,
        name: field.id,
        "aria-describedby": `${id}-help ${id}-problem`,
        "aria-required": field.required && "true",
        "aria-invalid": form.problem(field) && "true" || null,
        oninput: (/** @type {{target: HTMLInputElement}} */ event) => form.set(field, event.target.value),
    };
    const typed = { ...common, placeholder: field.placeholder, spellcheck: "false", autocapitalize: "off" };
    let element;
    if (field.kind === "choice")
        element = el("select", common, field.choices?.map(([choice, text]) => el("option", { value: choice }, text)));
    else if (field.kind === "list")
        element = el("textarea", { ...typed, rows: Math.min(8, Math.max(2, value.split("\n").length)), class: isMasked && "masked" });
    else
        element = el("input", { ...typed, type: isMasked ? "password" : "text", autocomplete: field.secret ? "new-password" : "off" });
    element.value = value; // An attribute would put a secret into the markup.
    return element;
}

/**
 * @param {Form} form
 * @param {Field} field
 */
function suggestions(form, field) {
    const items = linesOf(form.value(field));
    const toggle = (/** @type {string} */ item) =>
        form.set(field, (items.includes(item) ? items.filter(other => other !== item) : [...items, item]).join("\n"));
    return el("div", { class: "suggestions", role: "group", "aria-label": `Choices for ${field.label}` }, field.suggestions?.map(item =>
        el("button", { type: "button", "data-key": item, "aria-pressed": String(items.includes(item)), onclick: () => toggle(item) }, item)));
}

/** @param {number} bytes */
export function sizeText(bytes) {
    const units = ["MiB", "GiB", "TiB"];
    const power = Math.max(0, Math.min(units.length - 1, Math.floor(Math.log2(bytes) / 10) - 2));
    return `${Number((bytes / 1024 ** (power + 2)).toFixed(1))} ${units[power]}`;
}

/**
 * @param {Form} form
 * @param {Field} field
 * @param {{disks: Disk[], unchecked_nodes: string[]}} found
 */
function diskList(form, field, found) {
    const usable = found.disks.filter(disk => !disk.problem);
    const others = found.disks.filter(disk => disk.problem);
    return [
        el("div", { role: "radiogroup", "aria-label": `Shared disks for ${field.label}` }, usable.map(disk =>
            el("label", { class: "option", "data-key": disk.identity },
                el("input", { type: "radio", name: `${field.id} disk`, value: disk.identity, checked: form.value(field) === disk.identity,
                    oninput: () => form.set(field, disk.identity) }),
                el("span", {}, disk.identity, el("small", {}, `${sizeText(disk.size_bytes)}, ${disk.contents || "empty"}`))))),
        usable.length === 0 && el("p", {}, "No unused disk is attached to all nodes. Attach a LUN and search again, or enter a disk below."),
        found.unchecked_nodes.length > 0 &&
            el("p", { class: "note" }, `Not checked on nodes that are down: ${found.unchecked_nodes.join(", ")}`),
        others.length > 0 && el("details", {}, el("summary", {}, `Unavailable disks (${others.length})`),
            el("ul", {}, others.map(disk => el("li", {}, disk.identity, el("small", {}, disk.problem))))),
    ];
}

/**
 * @param {Form} form
 * @param {Field} field
 */
function diskChoices(form, field) {
    return el("div", { class: "disks" },
        el("div", { "aria-live": "polite" }, answerView(form.disks(), (/** @type {any} */ found) => diskList(form, field, found))),
        el("button", { type: "button", class: "link", onclick: () => form.searchDisks() }, "Search again"));
}

/**
 * Returns what the disk search has found against the chosen disk, for the preview.
 * @param {Form} form
 * @param {Field} field
 */
export function diskWarnings(form, field) {
    /** @type {Disk[]} */
    const disks = field.kind === "disk" && form.disks().value?.disks || [];
    return disks.filter(disk => disk.identity === form.value(field).trim() && (disk.problem || disk.contents))
            .map(disk => `Check ${disk.identity}: ${disk.problem || disk.contents}`);
}

/**
 * @param {Form} form
 * @param {Field} field
 */
export function fieldView(form, field) {
    const id = `field-${encodeURIComponent(field.id)}`;
    return el("div", { class: "field", "data-key": field.id },
        el("label", { for: id }, field.label, field.required && el("span", { class: "required", "aria-hidden": "true" }, " *")),
        el("div", {},
            field.kind === "disk" && diskChoices(form, field),
            control(form, field, id),
            !!field.suggestions?.length && suggestions(form, field),
            field.secret && el("button", { type: "button", class: "link", "aria-label": `Show ${field.label} while typing`,
                "aria-pressed": String(form.revealed.has(field.id)), onclick: () => form.reveal(field) }, "Show while typing"),
            el("small", { id: `${id}-problem`, class: "problem" }, form.problem(field)),
            el("small", { id: `${id}-help` }, field.help)));
}
