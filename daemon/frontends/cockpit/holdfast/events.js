// What happened, newest first.
import { el } from "./dom.js";
import { dateAndTime } from "./words.js";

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
