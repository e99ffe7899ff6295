// A failover as a drawing: one bar a step, on one scale of time.
import { svg } from "./dom.js";
import { duration } from "./words.js";

const ROW = 34;
const BAR = 10;
const AXIS = 22;
const EDGE = 4;
const TICKS = 4;

// 1, 2 or 5 times a power of ten, so that about `TICKS` of them fit.
function tickOf(total) {
    const rough = total / TICKS;
    const power = 10 ** Math.floor(Math.log10(rough));
    return [1, 2, 5, 10].map(factor => factor * power).find(tick => tick >= rough);
}

function axis(total, x, height) {
    const out = [];
    const tick = tickOf(total);
    for (let at = 0; at <= total; at += tick) {
        const isLast = at + tick > total;
        out.push(svg("line", { x1: x(at), x2: x(at), y1: 0, y2: height - AXIS, class: "tick" }),
            svg("text", { x: x(at), y: height - 6, "text-anchor": at === 0 ? "start" : isLast ? "end" : "middle" }, duration(at)));
    }
    return out;
}

function stepBar(step, i, begun, x) {
    const from = step.begun_us - begun;
    const y = i * ROW;
    return svg("g", {},
        svg("text", { x: 2 * EDGE, y: y + 14, class: "name" }, `${step.name}  ${duration(step.duration_us)}`),
        svg("rect", { x: x(from), y: y + 19, width: Math.max(2, x(from + step.duration_us) - x(from)), height: BAR, rx: 2, class: "bar" }));
}

export function timeline(failover, width) {
    const { steps, begun_us: begun } = failover;
    const total = Math.max(1000, ...steps.map(step => step.begun_us + step.duration_us - begun));
    const height = steps.length * ROW + AXIS;
    const x = us => EDGE + (width - 2 * EDGE) * us / total;
    const words = steps.map(step => `${step.name} ${duration(step.duration_us)}`).join(", ");
    return svg("svg", { class: "timeline", width, height, role: "img", "aria-label": `Steps: ${words}` },
        axis(total, x, height), steps.map((step, i) => stepBar(step, i, begun, x)));
}
