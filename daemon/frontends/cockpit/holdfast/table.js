// Tables that become lists of cards where there is little room.
import { el } from "./dom.js";

// `rows`: {key, cells}; a cell is a text, an element or a list of them.
// The last column may be false, which omits its cells.
export function table(caption, allColumns, rows) {
    const columns = allColumns.filter(Boolean);
    return el("table", {},
        el("caption", { class: "hidden" }, caption),
        el("thead", {}, el("tr", {}, columns.map(column => el("th", { scope: "col", "data-label": column }, column)))),
        el("tbody", {}, rows.map(({ key, cells }) => el("tr", { "data-key": key },
            cells.slice(0, columns.length).map((cell, i) => i === 0
                ? el("th", { scope: "row", "data-label": columns[i] }, cell)
                : el("td", { "data-label": columns[i], class: cell.length === 0 && "empty" }, cell))))));
}

// Stores its text in page.memory.filter.
export function filterField(page, placeholder) {
    return el("label", { class: "find", "data-key": "find" }, "Find",
        el("input", { type: "search", placeholder, oninput: event => page.remember({ filter: event.target.value }) }));
}

// `facts`: pairs of a name and a text.
export function factList(facts) {
    return el("dl", { class: "facts" }, facts.map(([name, text]) => el("div", {}, el("dt", {}, name), el("dd", {}, text))));
}

// A section with buttons beside its title.
export function sectionWith(title, buttons, ...content) {
    return el("section", { "data-key": title, "aria-label": title }, el("div", { class: "title" }, el("h2", {}, title), buttons), content);
}

export function section(title, ...content) {
    return el("section", { "data-key": title, "aria-label": title }, el("h2", {}, title), content);
}
