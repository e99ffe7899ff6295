// Draws the health model. The cluster decides all states, severities and causes.
import { el } from "./dom.js";
import { section } from "./table.js";
import { badge } from "./words.js";

/** @typedef {{name: string, state: string, state_text: string, severity: string, cause: string, next: string}} Service */
/** @typedef {{severity: string, text: string, next: string, details: string[], services: string[]}} Problem */
/** @typedef {{severity: string, summary: string, services: Service[], problems: Problem[]}} Health */

/** @type {Record<string, string>} */
const CLASSES = { ok: "good", note: "quiet", warning: "warning", critical: "bad" };

/** @type {Health} Replaces the model that holdfast-dbus did not send before 0.4.0. */
export const UNKNOWN_HEALTH = { severity: "warning", services: [], problems: [],
    summary: "The health is unknown, because holdfast-dbus is older than this page. Upgrade holdfast, then run: systemctl restart holdfast-dbus" };

/**
 * Returns the worst problem, unless a service shows it. A long list of services must not push it off the screen.
 * @param {Health} health
 */
const leadingProblem = ({ problems: [worst] }) => worst?.services.length === 0 && worst.severity !== "note" && worst;

/** @param {Health} health */
export function summaryView(health) {
    const problem = leadingProblem(health);
    return el("div", { "data-key": "summary", class: `summary ${CLASSES[health.severity]}`, role: "status" },
        el("h2", {}, health.summary), problem && explanation(problem.text, problem.next, problem.details));
}

/** @param {Service} service */
export const serviceBadge = ({ state, state_text: text, severity }) => badge(text, severity === "ok" && state !== "protected" ? "quiet" : CLASSES[severity]);

/**
 * @param {string} text
 * @param {string} next
 * @param {string[]} details
 */
function explanation(text, next, details) {
    return el("div", {}, text, next && el("small", {}, el("strong", {}, "Next: "), next),
        details.length > 0 && el("details", {}, el("summary", {}, `Details (${details.length})`), el("ul", {}, details.map(detail => el("li", {}, detail)))));
}

/**
 * @param {Health} health
 * @param {Service} service
 * @param {string[]} [shown] The services in the same list. Only the first with a problem explains it.
 */
export function causeView(health, service, shown = []) {
    const problem = health.problems.find(candidate => candidate.services.includes(service.name));
    const first = problem && shown.find(name => problem.services.includes(name));
    if (first && first !== service.name)
        return `Same cause as ${first}`;
    return service.cause && explanation(service.cause, service.next, problem?.details ?? []);
}

/**
 * @param {Health} health
 * @param {string[]} shown The services that already show their cause.
 */
export function problemsView(health, shown) {
    const problems = health.problems.filter(problem => problem !== leadingProblem(health) && !problem.services.some(name => shown.includes(name)));
    return problems.length > 0 && section("Problems and notes", el("ul", { class: "problems" }, problems.map(problem =>
        el("li", {}, badge(problem.severity, CLASSES[problem.severity]), explanation(problem.text, problem.next, problem.details)))));
}
