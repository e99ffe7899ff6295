// The quorum: who holds it, on what, and by which paths this node reaches it.
import { el } from "./dom.js";
import { section, table } from "./table.js";
import { badge, duration } from "./words.js";

export function pathList(paths) {
    return paths.length > 0 && el("ul", { class: "paths" }, paths.map(path =>
        el("li", { "data-key": path.name }, badge(path.error ? "down" : "up"), " ", path.name, path.in_use && " (in use)", path.error && el("small", {}, path.error))));
}

const mebibytes = bytes => `${(bytes / 1048576).toFixed(1)} MiB`;

function facts(quorum) {
    const all = {
        Owner: quorum.owner_name,
        "Survives": quorum.survives,
        "Device": quorum.witnesses.length === 0 && (quorum.device || quorum.kind),
        Epoch: String(quorum.epoch),
        "Last update": String(quorum.last_sequence),
        "Log": quorum.log_size_bytes ? `${mebibytes(quorum.log_used_bytes)} of ${mebibytes(quorum.log_size_bytes)}` : "",
        "Last arbitration": quorum.last_arbitration_us ? `took ${duration(quorum.last_arbitration_us)}` : "",
        "Registered keys": quorum.registered_keys.join(", "),
    };
    return el("dl", {}, Object.entries(all).filter(([, value]) => value).map(([name, value]) =>
        el("div", {}, el("dt", {}, name), el("dd", {}, value))));
}

export function quorumView({ cluster: { status } }) {
    const { quorum, nodes } = status;
    const reach = nodes.map(node => ({ key: node.name, cells: [node.name, badge(node.state_text), node.reaches_lun ? "yes" : "no"] }));
    const witnesses = quorum.witnesses.map(one => ({ key: one.device, cells: [one.device, badge(one.state), one.unreachable_from.join(", "), one.reason] }));
    return [
        section("Quorum", el("p", {}, badge(["held", "observed"].includes(quorum.state) ? "ok" : quorum.state), " ", quorum.reason), facts(quorum)),
        witnesses.length > 0 && section("Witnesses", table("Witnesses", ["Device", "State", "Not reached by", "Reason"], witnesses)),
        quorum.paths.length > 0 && section(`Paths from ${status.node_name}`, pathList(quorum.paths)),
        section("Access by node", table("Access to the quorum", ["Node", "State", "Has access"], reach)),
    ];
}
