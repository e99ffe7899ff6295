// What happened, newest first.
import { el } from "./dom.js";
import { filterField, section } from "./table.js";
import { count, dateAndTime, matches } from "./words.js";

function change(event) {
    return event.from && event.to && event.from !== event.to ? `${event.from} → ${event.to}` : event.to || event.from;
}

export function eventList(events, whyNone) {
    if (!events.length)
        return el("p", {}, whyNone);
    return el("div", { role: "log" }, el("ol", { class: "events" }, events.map(event =>
        el("li", { "data-key": `${event.time} ${event.kind} ${event.object} ${event.to}` },
            el("time", {}, dateAndTime(event.time)), " ", el("strong", {}, event.object), " ", change(event), event.cause && el("small", {}, event.cause)))));
}

export function eventsView(page) {
    const all = page.cluster.lastEvents(Infinity);
    const found = all.filter(event => matches(page.memory.filter, [dateAndTime(event.time), event.kind, event.object, change(event), event.cause]));
    return section("Events", filterField(page, "name, state, cause or time"),
        el("p", { role: "status", class: "count" }, `${found.length} of ${count(all.length, "event")}`),
        eventList(found, all.length > 0 ? "No event matches." : page.cluster.past));
}
