// Draws the health model. The cluster decides all states, severities and causes.
import { el } from "./dom.js";
import { hintView } from "./hints.js";
import { absenceOf, failoverText, isAbsenceOf } from "./outages.js";
import { section } from "./table.js";
import { badge, someNames } from "./words.js";

/** @typedef {import("./types.js").Cluster} Cluster */
/** @typedef {import("./types.js").Page} Page */
/** @typedef {import("./types.js").Problem} Problem */
/** @typedef {import("./types.js").Service} Service */

/** @type {Record<string, string>} */
const CLASSES = { ok: "good", note: "quiet", warning: "warning", critical: "bad" };

/**
 * The health model gives these two states only to a service that runs.
 * @param {Service} service
 */
export const isRunning = ({ state }) => state === "protected" || state === "not-protected";

/** @param {Service} service */
export const serviceBadge = ({ state, state_text: text, severity }) => badge(text, severity === "ok" && state !== "protected" ? "quiet" : CLASSES[severity]);

/**
 * Returns sentences about the running groups and the recent failovers.
 * @param {Cluster} cluster
 */
function activity(cluster) {
    const { health, groups } = cluster.status;
    const running = health.severity === "ok" ? [] : health.services.filter(isRunning).map(service => service.name).sort();
    const moved = groups.filter(group => failoverText(cluster, group));
    return [
        running.length > 0 && `${someNames(running)} ${running.length === 1 ? "is" : "are"} running.`,
        moved.length === 1 && `${moved[0].name} ${failoverText(cluster, moved[0])}.`,
        moved.length > 1 && `${someNames(moved.map(group => group.name))} failed over in the last 24 hours.`,
    ].filter(Boolean).join(" ");
}

function showProblems() {
    const list = /** @type {HTMLElement | null} */ (document.querySelector("[data-key=Problems] ul"));
    list?.focus({ preventScroll: true });
    list?.parentElement?.scrollIntoView();
}

/** @param {Cluster} cluster */
export function summaryView(cluster) {
    const { severity, summary, problems: [worst] } = cluster.status.health;
    const hasProblems = worst && worst.severity !== "note";
    const text = activity(cluster);
    // A long table of groups pushes the list of problems off the screen, and shows only the problems that are the cause of a state.
    const leading = hasProblems && worst.services.length === 0 && worst;
    return el("div", { "data-key": "summary", class: `summary ${CLASSES[severity]}`, role: "status" },
        el("div", { class: "title" }, el("h2", {}, summary), hasProblems && el("button", { type: "button", class: "link", onclick: showProblems }, "Go to the problems")),
        leading && el("p", {}, leading.text), text && el("p", {}, text));
}

/**
 * @param {Page} page
 * @param {string} next
 * @param {string} [group]
 */
function nextStep(page, next, group) {
    const hint = hintView(page, next, group);
    return hint.length > 0 && el("small", {}, el("strong", {}, "Next: "), hint);
}

/** @param {string[]} warnings */
function relatedWarnings(warnings) {
    return warnings.length > 0 &&
        el("details", {}, el("summary", {}, `Related warnings (${warnings.length})`), el("ul", {}, warnings.map(text => el("li", {}, text))));
}

/**
 * @param {Page} page
 * @param {Service} service
 * @param {boolean} [hasProblemList] Whether the view also has problemsView(), which then shows the next step of a problem.
 */
export function causeView(page, service, hasProblemList = false) {
    const problem = page.cluster.status.health.problems.find(candidate => candidate.services.includes(service.name));
    return service.cause && el("div", {}, service.cause,
        !(problem && hasProblemList) && [nextStep(page, service.next, service.name), relatedWarnings(problem?.details ?? [])]);
}

/**
 * @param {Page} page
 * @param {Problem} problem
 */
function problemItem(page, problem) {
    const { cluster } = page;
    const { severity, text, next, services, details } = problem;
    const node = cluster.status.nodes.find(candidate => isAbsenceOf(cluster, problem, candidate));
    const absence = node && absenceOf(cluster, node);
    const facts = [absence && (absence.isDetail ? `${absence.since}: ${absence.cause}.` : `${absence.since}.`), services.length > 0 && `Affects ${someNames(services)}.`];
    return el("li", { "data-key": text }, badge(severity, CLASSES[severity]),
        el("div", {}, text, facts.some(Boolean) && el("small", {}, facts.filter(Boolean).join(" ")), nextStep(page, next, services[0]), relatedWarnings(details)));
}

/**
 * @param {Page} page
 * @param {"Problems" | "Notes"} title The summary counts exactly the items of "Problems".
 */
export function problemsView(page, title) {
    const problems = page.cluster.status.health.problems.filter(problem => (problem.severity === "note") === (title === "Notes"));
    return problems.length > 0 && section(title, el("ul", { class: "problems", tabindex: -1 }, problems.map(problem => problemItem(page, problem))));
}
