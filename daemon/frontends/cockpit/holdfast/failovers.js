// Failovers and moves of the last days, and each of them from its first cause to the last resource online.
import { answerView } from "./answer.js";
import { el } from "./dom.js";
import { section, table } from "./table.js";
import { timeline } from "./timeline.js";
import { clock, dateAndTime, duration } from "./words.js";

// Edges of the section around the drawing.
const EDGES = 34;

// "web@20261220T020304" has its time as UTC.
function timeOf(id) {
    const [, y, mo, d, h, mi, s] = id.match(/@(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)$/) || [];
    return y ? dateAndTime(Date.UTC(y, mo - 1, d, h, mi, s)) : id;
}

export function failoversView(page) {
    const owners = JSON.stringify(page.cluster.status.groups.map(group => [group.name, group.generation]));
    const list = page.answer("failovers", owners, async () => {
        try {
            return await page.cluster.ask("Failovers", "", []);
        } catch (error) {
            if (/\.NotFound$/.test(error.name || ""))
                return []; // nothing has moved
            throw error;
        }
    });
    return section("Failovers and moves", answerView(list, all => all.length
        ? table("Failovers and moves", ["Group", "When", "From", "To", "Why"], [...all].reverse().map(it => ({
            key: it.id,
            cells: [el("a", { href: page.link("failovers", it.id) }, it.group), timeOf(it.id), it.from, it.to, it.reason],
        })))
        : el("p", {}, "No group has moved in the last seven days.")));
}

function story(failover, width) {
    const took = failover.duration_us ? `Online after ${duration(failover.duration_us)}, counted from ${failover.counted_from}.`
        : failover.missing?.length ? `These resources did not come online on ${failover.to}: ${failover.missing.join(", ")}.`
        : "The time until the group was online is unknown.";
    const steps = failover.steps.map((step, i) => ({ key: String(i), cells: [step.name, duration(step.duration_us), step.text] }));
    const events = failover.timeline.map(event =>
        el("li", {}, el("time", {}, clock(event.time_us / 1000)), ` ${event.node} `, el("strong", {}, event.object), " ",
            event.old_value && `${event.old_value} → `, event.value, event.cause && el("small", {}, event.cause)));
    return [
        el("p", {}, el("strong", {}, took)),
        el("p", {}, "First cause: ", failover.first_cause),
        timeline(failover, width),
        el("h3", {}, "Steps"),
        table("Steps", ["Step", "Took", "What"], steps),
        el("details", {}, el("summary", {}, "Events on all nodes"), el("ol", { class: "events" }, events)),
    ];
}

// `id` can also be a group, which stands for its last failover.
export function failoverView(page, id) {
    const told = page.answer(`failover ${id}`, "", () => page.cluster.ask("Postmortem", "s", [id]));
    const width = page.width - EDGES;
    return [
        el("p", {}, el("a", { href: "#/failovers" }, "All failovers")),
        section(told.value ? `${told.value.group}, ${timeOf(told.value.id)}` : "Failover", answerView(told, failover => [
            el("p", {}, `From ${failover.from} to ${failover.to}: ${failover.reason}`), story(failover, width)])),
    ];
}
