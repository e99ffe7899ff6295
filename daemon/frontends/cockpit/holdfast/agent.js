// The inputs of an OCF resource agent: a list of the installed agents, and one field for each parameter.
import { linesOf } from "./fields.js";
import { PropertyInput } from "./properties.js";
import { errorText } from "./words.js";

/** @typedef {import("./form.js").Form} Form */
/** @typedef {import("./types.js").Property} Property */
/** @typedef {{name: string, help: string, default: string, required: boolean, secret: boolean, value?: string, keep: string[]}} Parameter */
/** @typedef {{value?: {about: string, problem: string, parameters: Parameter[]}, error?: unknown, ready?: Promise<void>}} Description */

export const AGENT_TYPE = "ocf-agent";

// The property Parameters. The inherited field takes the entries that the agent does not describe.
class ParametersInput extends PropertyInput {
    /**
     * @param {Form} form
     * @param {Property} property
     * @param {{agent: string, description: Description, isNew: boolean}} options
     */
    constructor(form, property, { agent, description, isNew }) {
        super(form, property, { extra: { label: "Other parameters", advanced: !description.value?.problem,
            help: "Additional name=value entries that have no field.",
            check: text => linesOf(text).every(line => /^[^\s=]+=/.test(line)) ? "" : "Write each line as name=value." } });
        this.isHidden = true;
        this.ready = description.ready;
        this.parts = (description.value?.parameters ?? []).map(parameter => ({ ...parameter, input: new PropertyInput(form,
            { ...property, ...parameter, type: agent, kind: "text", help: parameter.help.trim().replace(/\.$/, "") },
            { current: parameter.value, extra: { isPrivate: true, ...isNew && { advanced: false } } }) }));
    }

    // Of two entries with the same name, the agent gets the last.
    inputs() {
        return [...new Map(this.parts.map(({ name, input }) => [name, input])).values()];
    }

    fields() {
        return [...this.inputs().flatMap(input => input.fields()), this.field];
    }

    isChanged() {
        return super.isChanged() || this.inputs().some(input => input.isChanged());
    }

    notes() {
        return this.inputs().filter(input => input.isChanged()).map(input => `Parameter ${input.property.name} ` +
            (input.value() === null ? "is removed." : "is set to the value that you have entered."));
    }

    value() {
        const changed = this.inputs().filter(input => input.isChanged());
        const items = this.parts.flatMap(({ name, keep, input }) => {
            if (!changed.some(other => other.property.name === name))
                return keep;
            return changed.includes(input) && input.value() !== null ? [`${name}=${input.value()}`] : [];
        }).concat(linesOf(this.form.value(this.field)));
        return items.length > 0 ? items : null;
    }
}

/**
 * Replaces the plain inputs for Agent and Parameters. Returns the inputs of other resource types unchanged.
 * @param {PropertyInput[]} inputs
 * @param {string[]} installed
 * @param {string} [resource] The edited resource.
 * @param {number} [version] Its `secrets_version`.
 * @returns {PropertyInput[]}
 */
export function withAgentInputs(inputs, installed, resource = "", version = 0) {
    const chooser = inputs.find(({ property }) => property.type === AGENT_TYPE && property.name === "Agent");
    if (!chooser)
        return inputs;
    const { form, field } = chooser;
    const agent = form.value(field);
    /** @type {Description} */
    const description = agent ? form.answers.get(`agent ${agent} ${version}`, "", () => form.page.cluster.ask("AgentForm", "ss", [agent, resource])) : {};
    const { value, error } = description;
    const waiting = error ? `${errorText(error)} Open this form again.` : "Reading the parameters of the agent…";
    chooser.field = { ...field, kind: "choice",
        choices: [...new Set(["", field.initial ?? "", ...installed, agent])].map(name => [name, name || "Choose an agent"]),
        help: value ? value.problem || value.about : agent ? waiting : "The list has the agents that are installed on this node.",
        // Without the description, a change would drop the stored parameters.
        check: () => value ? "" : "The parameters of the agent are not loaded." };
    return inputs.map(input => input.property.name === "Parameters" ? new ParametersInput(form, input.property, { agent, description, isNew: !resource }) : input);
}
