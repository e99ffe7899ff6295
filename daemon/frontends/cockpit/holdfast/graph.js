// Draws the dependencies of a group. Each resource is above the resources that it needs.
import { el, svg } from "./dom.js";
import { stateClass } from "./words.js";

/** @typedef {import("./types.js").Resource} Resource */
/** @typedef {{resource?: Resource, row: number, width: number, x: number, above: Slot[]}} Slot A box, or a lane for an arrow that crosses the row. */

const RESOURCES_MAX = 60;
const BOX_WIDTH_MIN = 128;
const BOX_WIDTH_MAX = 200;
const BOX_HEIGHT = 62;
const ROW_HEIGHT = BOX_HEIGHT + 36;
const GAP = 16;
const PADDING = 10;
const ARROW = 7;
const LETTER_WIDTH = 6.8;
const SCALE_MIN = 0.7;

/**
 * Returns the edges between resources of the group. "a|b" names alternatives.
 * @param {Resource[]} resources
 */
function edgesOf(resources) {
    const names = new Set(resources.map(resource => resource.name));
    return resources.flatMap(resource => resource.dependencies.flatMap(entry =>
        entry.split("|").filter(to => names.has(to)).map(to => ({ from: resource.name, to, isAlternative: entry.includes("|") }))));
}

/**
 * Puts each resource one row below the lowest resource that needs it. The cluster refuses cycles.
 * @param {Resource[]} resources
 * @param {{from: string, to: string}[]} edges
 */
function rowsOf(resources, edges) {
    const rows = new Map(resources.map(resource => [resource.name, 0]));
    for (let round = 0; round < resources.length; ++round) {
        for (const { from, to } of edges)
            rows.set(to, Math.max(rows.get(to) ?? 0, (rows.get(from) ?? 0) + 1));
    }
    return rows;
}

/** @param {Slot[]} row */
const rowWidth = row => row.reduce((sum, slot) => sum + slot.width + GAP, 0);

/**
 * @param {Resource[]} resources
 * @param {number} available The width in pixels. A wider picture shrinks, and then scrolls.
 */
function layOut(resources, available) {
    const edges = edgesOf(resources);
    const rowOf = rowsOf(resources, edges);
    /** @type {Slot[]} */
    const slots = resources.map(resource => ({ resource, row: rowOf.get(resource.name) ?? 0, width: 0, x: 0, above: [] }));
    const boxes = [...slots];
    const boxOf = (/** @type {string} */ name) => boxes[resources.findIndex(resource => resource.name === name)];
    const routes = edges.map(edge => {
        const path = [boxOf(edge.from)];
        const end = boxOf(edge.to);
        for (let row = path[0].row + 1; row < end.row; ++row)
            path.push({ row, width: 0, x: 0, above: path.slice(-1) });
        slots.push(...path.slice(1));
        end.above.push(...path.slice(-1));
        return { ...edge, path: [...path, end] };
    });
    const rows = Array.from({ length: Math.max(...rowOf.values()) + 1 }, (_, row) => slots.filter(slot => slot.row === row));
    const fitting = Math.min(...rows.map(row => (available - rowWidth(row)) / row.filter(slot => slot.resource).length));
    for (const box of boxes)
        box.width = Math.floor(Math.max(BOX_WIDTH_MIN, Math.min(BOX_WIDTH_MAX, fitting)));
    const width = Math.max(...rows.map(rowWidth));
    // Sorting by the position of the dependents avoids most crossings.
    const pull = (/** @type {Slot} */ slot) => slot.above.reduce((sum, other) => sum + other.x, 0) / (slot.above.length || 1);
    for (const row of rows) {
        let left = (width - rowWidth(row)) / 2;
        for (const slot of row.sort((first, second) => pull(first) - pull(second))) {
            slot.x = left + (slot.width + GAP) / 2;
            left += slot.width + GAP;
        }
    }
    return { boxes, routes, width, height: (rows.length - 1) * ROW_HEIGHT + BOX_HEIGHT + 2 };
}

/** @param {Slot} slot */
const topOf = slot => slot.row * ROW_HEIGHT + 1;

/** @param {{from: string, to: string, isAlternative: boolean, path: Slot[]}} route */
function arrow({ from, to, isAlternative, path }) {
    const end = path[path.length - 1];
    const line = path.slice(1).map((slot, i) => {
        const middle = topOf(slot) - (ROW_HEIGHT - BOX_HEIGHT + ARROW) / 2;
        return `C${path[i].x},${middle} ${slot.x},${middle} ${slot.x},${topOf(slot) - ARROW}` + (slot === end ? "" : ` V${topOf(slot) + BOX_HEIGHT}`);
    });
    return svg("g", { class: isAlternative ? "edge alternative" : "edge", "data-from": from, "data-to": to },
        svg("path", { d: `M${path[0].x},${topOf(path[0]) + BOX_HEIGHT} ${line.join(" ")}` }),
        svg("polygon", { points: `${end.x - 4},${topOf(end) - ARROW} ${end.x + 4},${topOf(end) - ARROW} ${end.x},${topOf(end)}` }));
}

/** @param {Slot} slot */
function box(slot) {
    const { name, type, state_text: state } = /** @type {Resource} */ (slot.resource);
    const room = Math.floor((slot.width - 2 * PADDING) / LETTER_WIDTH);
    const shortened = (/** @type {string} */ text) => [...text].length > room ? `${[...text].slice(0, room - 1).join("")}…` : text;
    // The inner svg element clips wide letters.
    return svg("svg", { class: `box ${stateClass(state)}`, "data-key": name, x: slot.x - slot.width / 2, y: topOf(slot), width: slot.width, height: BOX_HEIGHT },
        svg("title", {}, `${name}: ${type}, ${state}`),
        svg("rect", { x: 1, y: 1, width: slot.width - 2, height: BOX_HEIGHT - 2, rx: 6 }),
        svg("text", { x: PADDING, y: 20, class: "name" }, shortened(name)),
        svg("text", { x: PADDING, y: 36 }, shortened(type)),
        svg("text", { x: PADDING, y: 52, class: "state" }, state));
}

/**
 * @param {Resource[]} resources At least one.
 * @param {number} available The width in pixels.
 */
export function dependencyPicture(resources, available) {
    if (resources.length > RESOURCES_MAX)
        return el("p", {}, `The picture is limited to ${RESOURCES_MAX} resources. The table of resources lists all dependencies.`);
    const { boxes, routes, width, height } = layOut(resources, available);
    const scale = Math.max(SCALE_MIN, Math.min(1, available / width));
    const description = routes.map(({ from, to }) => `${from} needs ${to}`).join(", ") || "No resource needs another";
    return [
        el("div", { class: "graph", tabindex: scale === SCALE_MIN && "0", role: "img", "aria-label": description },
            svg("svg", { width: Math.floor(width * scale), height: height * scale, viewBox: `0 0 ${width} ${height}` }, routes.map(arrow), boxes.map(box))),
        routes.length > 0 && el("small", {}, "An arrow points to a resource that must start first.",
            routes.some(route => route.isAlternative) && " Of dashed arrows, one resource is enough."),
    ];
}
