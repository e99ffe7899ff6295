// Times, states and errors as people read them.
import { el } from "./dom.js";

const two = number => String(number).padStart(2, "0");

// "2026-12-24 03:00:00", as the command line has it.
export function dateAndTime(ms) {
    const at = new Date(ms);
    return `${at.getFullYear()}-${two(at.getMonth() + 1)}-${two(at.getDate())} ${clock(ms)}`;
}

export function clock(ms) {
    const at = new Date(ms);
    return `${two(at.getHours())}:${two(at.getMinutes())}:${two(at.getSeconds())}`;
}

// The time of day, with the date unless it is today.
export function shortTime(ms) {
    return new Date(ms).toDateString() === new Date().toDateString() ? clock(ms) : dateAndTime(ms);
}

export function duration(us) {
    if (us < 1e6)
        return `${Math.round(us / 1000)} ms`;
    return us < 120e6 ? `${(us / 1e6).toFixed(2)} s` : `${Math.round(us / 60e6)} min`;
}

// As the command line has it.
function size(bytes) {
    const units = ["bytes", "KiB", "MiB", "GiB", "TiB", "PiB"];
    let unit = 0;
    for (; bytes >= 10240 && unit + 1 < units.length; ++unit)
        bytes = Math.floor(bytes / 1024);
    return `${bytes} ${units[unit]}`;
}

export function spaceText({ size_bytes, free_bytes, inodes, free_inodes }) {
    return `${size(free_bytes)} of ${size(size_bytes)} free` + (inodes > 0 ? `, ${Math.floor(free_inodes * 100 / inodes)}% of inodes` : "");
}

export function count(number, one, many = one + "s") {
    return `${number} ${number === 1 ? one : many}`;
}

// Returns "a", "a and b" or "a, b, c and 2 more", as the summary of the health does.
export function someNames(names) {
    const shown = names.length > 4 ? [...names.slice(0, 3), `${names.length - 3} more`] : names;
    return shown.length < 2 ? shown.join("") : `${shown.slice(0, -1).join(", ")} and ${shown.at(-1)}`;
}

// Replaces a secret in the answers of the cluster. This page hides secrets from administrators too.
export const SECRET_MARK = "(only administrators see it)";
export const withHiddenSecrets = text => text.replaceAll(SECRET_MARK, "(hidden)");

const GOOD = ["Online", "Up", "ok", "up", "yes", "current"];
const BAD = ["Failed", "Down", "lost", "FAILED", "unreachable", "down"];
const QUIET = ["Offline", "parallel", "instance", "not tested"];

export function stateClass(text) {
    return GOOD.includes(text) ? "good" : BAD.includes(text) ? "bad" : QUIET.includes(text) ? "quiet" : "warning";
}

// The word says it, the colour only repeats it.
export function badge(text, kind = stateClass(text)) {
    return el("span", { class: `badge ${kind}` }, text || "unknown");
}

export function groupBadges(group, state) {
    return el("span", { class: "badges" }, state || badge(group.state_text), group.parallel && badge("parallel"), group.instance_of && badge("instance"),
        !state && group.maintenance && badge("maintenance"));
}

export const lines = texts => texts.length > 0 ? el("div", {}, texts.map(text => el("div", {}, text))) : "";

// Whether `texts` contain every word of `filter`.
export function matches(filter, texts) {
    const text = texts.join(" ").toLowerCase();
    return (filter ?? "").toLowerCase().split(/\s+/).every(word => text.includes(word));
}

export const capitalized = text => text.charAt(0).toUpperCase() + text.slice(1);

export function isRefused(error) {
    return error.problem === "access-denied" || /\.(Permission|AccessDenied|InteractiveAuthorizationRequired)$/.test(error.name || "");
}

// Whether the cluster may have made a change although its call has failed.
export function isUncertain(error) {
    return !isRefused(error) && (!!error.problem || /\.(NoReply|Timeout|ConnectionLost)$/.test(error.name || ""));
}

// An error of D-Bus: what happened, and what to do.
export function errorText(error) {
    const text = error.message || error.problem || String(error);
    if (isRefused(error))
        return `${text}. Turn on administrative access at the top of Cockpit, then try again.`;
    if (error.problem === "not-found" || /ServiceUnknown$/.test(error.name || ""))
        return `${text}. Is Holdfast installed here? See: systemctl status holdfast-dbus`;
    if (/UnknownMethod$/.test(error.name || ""))
        return `${text}. The holdfast package is older than this page. Upgrade the package, then run: systemctl restart holdfast-dbus`;
    return text;
}
