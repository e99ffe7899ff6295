// The form that creates a group. Its fields come from the parameters that the template declares.
import { Form } from "./form.js";
import { configure } from "./properties.js";
import { capitalized } from "./words.js";

/** @typedef {import("./types.js").Field} Field */
/** @typedef {{name: string, help: string, default: string | null, disk: boolean, secret: boolean}} Parameter */
/** @typedef {{name: string, about: string, parameters: Parameter[]}} Template */

// No template has this name, because a name has no slash.
const EMPTY_GROUP = "/empty";

/**
 * @param {Parameter} parameter
 * @param {(name: string) => string | null | undefined} valueOf Returns the value of another parameter, or of "group".
 * @returns {Field}
 */
function parameterField(parameter, valueOf) {
    const standard = parameter.default?.replace(/\{(\w+)\}/g, (placeholder, name) => valueOf(name) || placeholder);
    return {
        id: `parameter ${parameter.name}`,
        label: parameter.name,
        kind: parameter.disk ? "disk" : "text",
        help: capitalized(parameter.help),
        required: parameter.default === null,
        secret: parameter.secret,
        placeholder: standard && !parameter.secret ? `Default: ${standard}` : "",
    };
}

/** @param {import("./types.js").Page} page */
export function createGroup(page) {
    const { cluster } = page;
    return new Form(page, "Create a group", async form => {
        /** @type {Template[]} */
        const templates = await cluster.ask("Templates", "", []);
        /** @type {Field} */
        const source = { id: "template", label: "Template", kind: "choice", required: true,
            choices: [["", "Choose a template"], ...templates.map(({ name }) => [name, name]), [EMPTY_GROUP, "None: an empty group"]] };
        /** @type {Field} */
        const name = { id: "name", label: "Name", kind: "text", required: true, help: "Name of the new group.",
            check: value => cluster.status.groups.some(group => group.name === value.trim()) ? `The group ${value} already exists.` : "" };
        const chosen = () => templates.find(template => template.name === form.value(source));
        const group = () => form.value(name).trim();
        const valueOf = (/** @type {string} */ key) => {
            const other = chosen()?.parameters.find(parameter => parameter.name === key && !parameter.secret);
            return key === "group" ? group() : other && (form.values.get(`parameter ${key}`) || other.default);
        };
        const parameters = () => (chosen()?.parameters ?? []).map(parameter => parameterField(parameter, valueOf))
                .sort((first, second) => Number(second.required) - Number(first.required));
        return {
            button: "Create the group",
            fields: () => [{ ...source, help: chosen()?.about }, name, ...parameters()],
            notes: () => ["The group stays offline, and no disk is formatted."],
            submit(isDryRun) {
                if (!chosen())
                    return configure(cluster, { verb: "group-create", object: group(), inputs: [], fixed: ["PersistentState=0"] }, isDryRun);
                const given = parameters().filter(field => form.value(field).trim())
                        .map(field => `${field.label}=${field.secret ? form.value(field) : form.value(field).trim()}`);
                return cluster.ask("CreateFromTemplate", "ssasb", [form.value(source), group(), given, isDryRun]);
            },
            done() {
                const hasFileSystem = cluster.status.resources.some(resource => resource.group === group() && resource.type === "filesystem");
                const next = hasFileSystem ? "If its disk is empty, prepare the storage. Then bring the group online."
                    : chosen() ? "Bring it online when you are ready." : "Add its resources.";
                page.visit(["groups", group()], `Created group ${group()}. ${next}`);
            },
        };
    });
}
