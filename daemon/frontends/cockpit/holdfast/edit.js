// The forms that edit properties and add a resource.
import { AGENT_TYPE, withAgentInputs } from "./agent.js";
import { Form, valueText } from "./form.js";
import { configure, PropertyInput } from "./properties.js";

/** @typedef {import("./types.js").Field} Field */
/** @typedef {import("./types.js").Group} Group */
/** @typedef {import("./types.js").Page} Page */
/** @typedef {import("./types.js").Property} Property */
/** @typedef {import("./types.js").Schema} Schema */
/** @typedef {import("./types.js").Settings} Settings */
/** @typedef {import("./types.js").Status} Status */
/** @typedef {{kind: string, name: string, type?: string, group?: Group}} Subject `group` is the subject or contains it. */

const SUGGESTIONS_MAX = 24;
const NOT_FOR_PARALLEL = ["SameNodeAs", "ApartFrom", "PreferApartFrom", "PreferredOwners", "AntiAffinityClassNames", "HealthProgram", "AwaitReset",
    "CheckpointFiles"];
const NOT_EDITABLE = ["Group", "Type", "PersistentState", "InstanceOf"];

/**
 * Returns the properties that the subject accepts now, the parameters of its type first.
 * @param {Schema} schema
 * @param {Status} status
 * @param {Subject} subject
 */
function propertiesOf(schema, status, { kind, type, group }) {
    const all = [...schema.properties.filter(property => property.scope === "parameter" && property.type === type),
        ...schema.properties.filter(property => property.scope === kind)];
    return all.filter(({ name, level }) => level <= status.functional_level && !(group?.parallel && NOT_FOR_PARALLEL.includes(name)) &&
        !(name === "Parallel" && group?.resources.length));
}

/**
 * Returns a row for each stored parameter of a custom plug-in, which the property table does not know.
 * @param {Settings} settings
 * @param {Property[]} known
 * @returns {Property[]}
 */
function customProperties(settings, known) {
    return Object.entries(settings.values).filter(([name]) => !NOT_EDITABLE.includes(name) && !known.some(property => property.name === name))
            .map(([name, value]) => ({ scope: "parameter", type: "", name, kind: Array.isArray(value) ? "list" : "text", help: "", default: "",
                min: 0, max: 0, unit: "", values: "", required: false, secret: false, level: 0 }));
}

/**
 * Offers the existing objects for a property that names nodes, groups or resources.
 * @param {Status} status
 * @param {Subject} subject
 * @param {Property} property
 * @returns {Partial<Field>}
 */
function choicesFor(status, subject, { name, scope }) {
    const groups = status.groups.filter(group => group.name !== subject.name && !group.instance_of);
    const namesOf = (/** @type {{name: string}[]} */ objects) => objects.map(object => object.name);
    const failoverGroups = namesOf(groups.filter(group => !group.parallel));
    if (name === "SameNodeAs")
        return { kind: "choice", choices: [["", "None"], ...failoverGroups.map(group => [group, group])] };
    const names = {
        PreferredOwners: namesOf(status.nodes),
        PossibleOwners: namesOf(status.nodes),
        Dependencies: scope === "group" ? namesOf(groups) : subject.group?.resources.filter(resource => resource !== subject.name),
        Requires: namesOf(groups.filter(group => group.parallel || !subject.group?.parallel)),
        ApartFrom: failoverGroups,
        PreferApartFrom: failoverGroups,
    }[name];
    return Array.isArray(names) && names.length <= SUGGESTIONS_MAX ? { suggestions: names } : {};
}

/**
 * Returns the inputs whose stored value is no longer the value that the user has seen.
 * @param {PropertyInput[]} inputs
 * @param {Settings} seen
 * @param {Settings} current
 */
function conflicts(inputs, seen, current) {
    return inputs.filter(({ property: { name }, isHidden }) => JSON.stringify(seen.values[name]) !== JSON.stringify(current.values[name]) ||
        (isHidden && seen.secrets_version !== current.secrets_version));
}

/**
 * @param {Page} page
 * @param {Subject} subject
 */
export function editProperties(page, subject) {
    const { cluster } = page;
    const title = subject.kind === "cluster" ? "the cluster" : `${subject.kind} ${subject.name}`;
    /** @returns {Promise<Settings>} */
    const read = () => cluster.ask("Settings", "ss", [subject.kind, subject.name]);
    return new Form(page, `Edit ${title}`, async form => {
        /** @type {Schema} */
        const schema = await cluster.ask("Schema", "", []);
        let seen = await read();
        const known = propertiesOf(schema, cluster.status, subject);
        const isCustom = subject.kind === "resource" && !schema.types.some(type => type.name === subject.type);
        const properties = [...isCustom ? customProperties(seen, known) : [], ...known];
        const agents = subject.type === AGENT_TYPE ? await cluster.ask("Agents", "", []) : [];
        const inputs = () => withAgentInputs(properties.map(property => new PropertyInput(form, property,
            { current: seen.values[property.name], extra: choicesFor(cluster.status, subject, property) })), agents, subject.name, seen.secrets_version);
        await Promise.all(inputs().map(input => input.ready));
        return {
            button: "Save",
            fields: () => inputs().flatMap(input => input.fields()),
            notes: () => inputs().flatMap(input => input.notes()),
            before: name => valueText(seen.values[name]),
            async submit(isDryRun) {
                const changed = inputs().filter(input => input.isChanged());
                if (changed.length === 0)
                    throw new Error("There is nothing to save: all properties already have these values.");
                const current = await read();
                if (current.values.Type !== seen.values.Type)
                    throw new Error(`Cannot save ${title}: the resource now has the type ${current.values.Type}. Close this form and open it again.`);
                const stale = conflicts(changed, seen, current).map(({ property: { name } }) => `${name} is now ${valueText(current.values[name])}`);
                if (stale.length > 0) {
                    seen = current;
                    throw new Error(`Cannot save ${title}: the configuration has changed since you opened this form. ${stale.join(". ")}. ` +
                        "Review your input, and preview it again to overwrite the change.");
                }
                return configure(cluster, { verb: `${subject.kind}-set`, object: subject.name, inputs: changed, seen: current }, isDryRun);
            },
            done(outcome) {
                const isPending = subject.kind === "resource" && cluster.status.resources.some(other => other.name === subject.name && other.pending_changes.length > 0);
                page.tell("good", `Saved the properties of ${title}. ${isPending ? "Restart the resource to apply them." : outcome.remark}`);
            },
        };
    });
}

/**
 * @param {Page} page
 * @param {Group} group
 */
export function addResource(page, group) {
    const { cluster } = page;
    return new Form(page, `Add a resource to ${group.name}`, async form => {
        /** @type {Schema} */
        const schema = await cluster.ask("Schema", "", []);
        const agents = await cluster.ask("Agents", "", []);
        const types = schema.types.filter(type => type.parallel || !group.parallel).map(type => [type.name, type.name]);
        /** @type {Field} */
        const name = { id: "name", label: "Name", kind: "text", required: true, help: "Name of the resource, unique in the cluster." };
        /** @type {Field} */
        const type = { id: "type", label: "Type", kind: "choice", required: true, choices: [["", "Choose a type"], ...types] };
        const inputs = () => {
            const subject = { kind: "resource", name: "", type: form.value(type), group };
            return withAgentInputs((subject.type ? propertiesOf(schema, cluster.status, subject) : []).map(property => {
                /** @type {Partial<Field>} */
                const extra = property.type === "physical-disk" && property.name === "Device" ? { kind: "disk" } : choicesFor(cluster.status, subject, property);
                return new PropertyInput(form, property, { extra });
            }), agents);
        };
        return {
            button: "Add the resource",
            fields: () => [name, type, ...inputs().flatMap(input => input.fields())],
            notes: () => [cluster.groupValues.get(group.name)?.PersistentState?.v === 0 ? "The resource starts when you bring the group online."
                : "The resource starts at once, because the group is set to be online.", ...inputs().flatMap(input => input.notes())],
            submit: isDryRun => configure(cluster, { verb: "resource-create", object: form.value(name).trim(), inputs: inputs(),
                fixed: [`Group=${group.name}`, `Type=${form.value(type)}`] }, isDryRun),
            done: outcome => page.tell("good", `Added resource ${form.value(name)}. ${outcome.remark}`),
        };
    });
}
