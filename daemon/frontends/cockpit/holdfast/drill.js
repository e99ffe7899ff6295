// The dialog that asks each node whether it could take a group now.
import { Answers, answerView } from "./answer.js";
import { openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { table } from "./table.js";
import { badge, lines } from "./words.js";

/** @param {{nodes: {node: string, owner: boolean, ready: boolean, why: string[], notes?: string[]}[], warnings: string[]}} result */
function resultView({ nodes, warnings }) {
    const rows = nodes.map(({ node, owner, ready, why, notes = [] }) =>
        ({ key: node, cells: [node, owner ? badge("owner", "quiet") : badge(ready ? "yes" : "no"), lines([...why, ...notes.map(note => `Note: ${note}`)])] }));
    return [table("Drill", ["Node", "Can run the group", "Why"], rows), warnings.map(text => el("p", { class: "note" }, text))];
}

/**
 * @param {import("./types.js").Cluster} cluster
 * @param {string} group
 */
export function drill(cluster, group) {
    const answer = new Answers(() => dialog.redraw()).get("drill", "", () => cluster.ask("Drill", "s", [group]));
    /** @type {HTMLDialogElement & {redraw: () => void}} */
    const dialog = openDialog(`Drill of ${group}`, () => [
        el("p", {}, "Each other node checks whether it could take the group now. The drill moves nothing, and can take a minute."),
        el("div", { "aria-live": "polite" }, answerView(answer, resultView)),
        el("footer", {}, el("button", { type: "button", onclick: () => dialog.close() }, "Close")),
    ]);
}
