// The page: which view is shown, what is told above it, and when it is drawn.
import { maintenanceAction } from "./actions.js";
import { Answers } from "./answer.js";
import { changesView } from "./changes.js";
import { checkView } from "./check.js";
import { Cluster } from "./cluster.js";
import { el, show } from "./dom.js";
import { editProperties } from "./edit.js";
import { eventsView } from "./events.js";
import { failoversView, failoverView } from "./failovers.js";
import { groupView } from "./group.js";
import { disksView, networksView, nodesView } from "./inventory.js";
import { overview } from "./overview.js";
import { quorumView } from "./quorum.js";
import { followTheme } from "./theme.js";
import { badge, clock, errorText } from "./words.js";

const PLACES = [
    ["", "Overview", overview],
    ["nodes", "Nodes", nodesView],
    ["disks", "Disks", disksView],
    ["networks", "Networks", networksView],
    ["quorum", "Quorum", quorumView],
    ["events", "Events", eventsView],
    ["failovers", "Failovers", (page, id) => id ? failoverView(page, id) : failoversView(page)],
    ["changes", "Changes", changesView],
    ["check", "Check", checkView],
];
const FOR_ADMINISTRATORS = ["disks", "changes", "check"];
const HIDDEN = [["groups", "Group", (page, name) => groupView(page, name)]];

const DELAY_MS = 50;
const WIDTH_MIN = 320;

const at = id => document.getElementById(id);

class Page {
    constructor() {
        this.answers = new Answers(() => this.draw());
        this.memory = {}; // what was chosen in this view
        this.checks = new Answers(() => this.draw()); // takes so long that it outlives the view
        this.checked = 0;
        this.path = this.readPath();
        this.cluster = new Cluster(() => this.drawSoon());
        this.tell = this.tell.bind(this);
        window.addEventListener("hashchange", () => this.go());
        new ResizeObserver(() => this.width !== this.drawnWidth && this.drawSoon()).observe(at("view"));
    }

    // Cockpit hides the page while another one is shown; then it has none.
    get width() {
        return at("view").clientWidth || this.drawnWidth || WIDTH_MIN;
    }

    readPath() {
        const names = window.location.hash.replace(/^#\/?/, "").split("/");
        try {
            return names.map(decodeURIComponent);
        } catch {
            return [""]; // no address of this page
        }
    }

    link(...path) {
        return "#/" + path.map(encodeURIComponent).join("/");
    }

    // Returns the name of a view in the menu, or "" if this user does not have the view.
    viewName(place) {
        return this.cluster.mayChange || !FOR_ADMINISTRATORS.includes(place) ? PLACES.find(([other]) => other === place)[1] : "";
    }

    go() {
        this.path = this.readPath();
        this.memory = {};
        this.answers.clear();
        if (at("news").querySelector(".good"))
            show(at("news"));
        if (this.arrival)
            this.tell("good", this.arrival);
        this.arrival = null;
        at("view").replaceChildren();
        this.draw();
        at("view").focus();
        window.scrollTo(0, 0);
    }

    // Shows another view, with a message of success.
    visit(path, text) {
        this.arrival = text;
        if (window.location.hash === this.link(...path))
            this.go();
        else
            window.location.hash = this.link(...path);
    }

    remember(more) {
        Object.assign(this.memory, more);
        this.draw();
    }

    answer(topic, version, ask) {
        return this.answers.get(topic, version, ask);
    }

    checkAgain() {
        this.checks.clear();
        ++this.checked;
        this.draw();
    }

    // Of `holdfast cluster check`; nothing before the first one.
    lastCheck() {
        return this.checked > 0 && this.checks.get("check", this.checked, () => this.cluster.ask("Check", "", []));
    }

    // `kind`: "good" or "bad". Stays until it is closed or something newer is told.
    tell(kind, text) {
        const close = el("button", { type: "button", onclick: () => show(at("news")) }, "Close");
        show(at("news"), el("p", { class: `${kind} message` }, el("time", {}, clock(Date.now())), " ", text, " ", close));
        at("news").scrollIntoView({ block: "nearest" });
    }

    // Much is told at once when a group moves.
    drawSoon() {
        this.timer ??= setTimeout(() => this.draw(), DELAY_MS);
    }

    // Why what is shown may not be true.
    doubts() {
        const { status, trouble, seen } = this.cluster;
        if (trouble)
            return el("p", { class: "bad message" }, errorText(trouble), seen && ` The page shows the state at ${clock(seen)}.`);
        return status && status.phase !== "member" &&
            el("p", { class: "bad message" }, `${status.node_name} is not in the cluster (${status.phase}): ${status.phase_reason}. Open this page on another node.`);
    }

    draw() {
        clearTimeout(this.timer);
        this.timer = null;
        const { status, trouble, mayChange, readOnlyCause } = this.cluster;
        this.drawnWidth = this.width;
        const [, toggleMaintenance] = maintenanceAction(this.cluster, "", status?.maintenance, this.tell);
        show(at("head"), el("h1", {}, status ? `Cluster ${status.cluster_name}` : "Holdfast cluster"),
            status?.maintenance && badge("maintenance"),
            status && el("span", {}, `as ${status.node_name} sees it`),
            readOnlyCause && el("span", { class: "read-only" }, `Read-only. ${readOnlyCause}`),
            mayChange && el("button", { type: "button", onclick: toggleMaintenance }, "Cluster maintenance…"),
            mayChange && el("button", { type: "button", onclick: () => editProperties(this, { kind: "cluster", name: "" }) }, "Cluster properties…"));
        const here = PLACES.some(([place]) => place === this.path[0]) ? this.path[0] : "";
        show(at("places"), PLACES.filter(([place]) => this.viewName(place)).map(([place, name]) =>
            el("a", { href: this.link(place), "aria-current": place === here && "page" }, name)));
        show(at("trouble"), this.doubts());
        document.body.classList.toggle("old", !!trouble);
        document.querySelectorAll("dialog").forEach(dialog => dialog.redraw());
        if (!status)
            return;
        const [, , view] = [...PLACES, ...HIDDEN].find(([place]) => place === this.path[0]) || PLACES[0];
        show(at("view"), view(this, this.path[1]));
        document.body.dataset.ready = "yes";
    }
}

followTheme();
const page = new Page();
// Better than a page that looks true and is not.
const onDefect = event => page.tell("bad", `This page has a defect: ${event.message || event.reason?.message}. Reload the page, because its data may be outdated.`);
window.addEventListener("error", onDefect);
window.addEventListener("unhandledrejection", onDefect);
