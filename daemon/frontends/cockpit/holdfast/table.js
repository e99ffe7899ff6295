// Tables that become lists of cards where there is little room.
import { el } from "./dom.js";

// `rows`: {key, cells}; a cell is a text, an element or a list of them.
export function table(caption, columns, rows) {
    return el("table", {},
        el("caption", { class: "hidden" }, caption),
        el("thead", {}, el("tr", {}, columns.map(column => el("th", { scope: "col", "data-label": column }, column)))),
        el("tbody", {}, rows.map(({ key, cells }) => el("tr", { "data-key": key },
            cells.map((cell, i) => i === 0
                ? el("th", { scope: "row", "data-label": columns[i] }, cell)
                : el("td", { "data-label": columns[i], class: cell.length === 0 && "empty" }, cell))))));
}

export function section(title, ...content) {
    return el("section", { "data-key": title, "aria-label": title }, el("h2", {}, title), content);
}
