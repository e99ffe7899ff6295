// The cluster as this page knows it: its state, its last events, and a way to ask and to change it.
// Speaks with org.holdfast.Cluster1 (docs/reference/api.md) as the user who is logged in.
import { departuresIn } from "./outages.js";
import { errorText, isRefused } from "./words.js";

const cockpit = window.cockpit;
const NAME = "org.holdfast.Cluster1";
const PATH = "/org/holdfast/Cluster1";

// Before 0.5.0, only the quorum owner has the event GROUP_OWNER. Every node sees the value Owner change.
const KINDS = ["VALUE", "GROUP_STATE", "RESOURCE_STATE", "RESOURCE_DIRTY", "RESOURCE_HELD", "NODE_STATE", "NODE_REMOVED", "NODE_QUARANTINED", "NETWORK_STATE",
    "NODE_FENCE", "MONITOR_STATE", "CLUSTER_STATE", "QUORUM_STATE", "QUORUM_DEVICE", "DISK_STATE", "CHECKPOINT", "CONFIRMATION"];
const GROUP_KINDS = ["VALUE", "GROUP_STATE", "RESOURCE_STATE", "RESOURCE_DIRTY", "RESOURCE_HELD", "DISK_STATE", "CHECKPOINT"];
const OWNER = /^groups\/([^/]+):Owner$/;
const EVENTS_MAX = 1000;

// Some of the state, such as a network that loses its heartbeats, changes without a signal.
const REFRESH_MS = 3000;
const RETRY_MS = 1000;
const SLOW_MS = 4000;
// A move of a large group sends dozens of signals. A large cluster takes long to describe, so it is asked less often.
const PAUSE_MS = 200;
const PAUSE_FACTOR = 3;

// Replaces the health model, which holdfast-dbus did not send before 0.4.0.
const UNKNOWN_HEALTH = { severity: "warning", services: [], problems: [],
    summary: "The health is unknown, because holdfast-dbus is older than this page. Upgrade holdfast, then run: systemctl restart holdfast-dbus" };

const wait = ms => new Promise(resolve => setTimeout(resolve, ms));

function isNews({ kind, object, from, to }) {
    if (kind !== "VALUE")
        return KINDS.includes(kind) && !(kind === "RESOURCE_STATE" && to.endsWith("Pending"));
    const isNewGroup = !from && to === "0";
    return OWNER.test(object) && !isNewGroup;
}

export class Cluster {
    // `changed` is called whenever there is something new to show.
    constructor(changed) {
        this.changed = changed;
        this.status = null;
        this.seen = null; // when the status was true
        this.trouble = null; // why there is no newer one
        this.groupValues = new Map(); // the database values of each group, which include its relations
        this.readingsBegun = 0;
        this.readingShown = 0;
        this.mayChange = false;
        this.readOnlyCause = "";
        this.events = [];
        this.departures = new Map();
        this.past = "Loading events…"; // why there are no events to show
        this.connect();
        this.followRights();
        setInterval(() => document.visibilityState === "visible" && this.refresh(), REFRESH_MS);
        document.addEventListener("visibilitychange", () => this.refresh());
    }

    // Another client each time: an old one goes on with what it knew before the service was restarted.
    connect() {
        const old = this.client;
        const client = cockpit.dbus(NAME, { superuser: "try" });
        this.client = client;
        this.owner = null;
        old?.close();
        client.addEventListener("owner", (_, owner) => this.client === client && this.onOwner(owner));
        client.addEventListener("close", (_, options) => this.client === client && this.onClose(options));
        client.subscribe({ path_namespace: PATH }, (path, iface, signal, args) => this.onSignal(iface, signal, args));
        this.refresh();
        this.eventsRead = this.readEvents();
    }

    onOwner(owner) {
        if (!owner) {
            this.refresh(); // which starts it again
            return;
        }
        const isAnother = this.owner && owner !== this.owner;
        this.owner = owner;
        if (isAnother)
            this.connect();
    }

    async onClose(options) {
        this.trouble = { message: "The connection to the system bus broke: " + (options.message || options.problem || "no reason is known") };
        this.changed();
        await wait(RETRY_MS);
        this.connect();
    }

    // With administrative access the page speaks as root, without it as the user.
    followRights() {
        this.rights = cockpit.dbus(null, { bus: "internal" }).proxy("cockpit.Superuser", "/superuser");
        cockpit.user().then(user => {
            this.userId = user.id;
            this.changed();
        });
        let current;
        this.rights.addEventListener("changed", () => {
            if (current !== undefined && current !== this.rights.Current)
                this.connect();
            current = this.rights.Current;
        });
    }

    // Whether programs that the page starts run as root.
    get isRoot() {
        return this.userId === 0 || ![undefined, "none", "init"].includes(this.rights.Current);
    }

    // Asks once for each connection, because a change of the rights makes a new one.
    async readAccess() {
        const { client } = this;
        if (this.accessClient === client)
            return;
        let refusal = null;
        try {
            await this.call("CheckAccess", "", []);
        } catch (error) {
            refusal = error;
        }
        if (client !== this.client)
            return;
        this.mayChange = !refusal;
        if (!refusal || isRefused(refusal))
            this.accessClient = client;
        this.readOnlyCause = !refusal ? "" : isRefused(refusal) ? "Turn on administrative access to change the cluster." : errorText(refusal);
    }

    async readStatus() {
        const reading = ++this.readingsBegun;
        const status = await this.ask("Overview", "", []);
        status.health ??= UNKNOWN_HEALTH;
        status.warning_details ??= [];
        let { groupValues, valuesVersion } = this;
        const version = `${status.epoch} ${status.quorum.last_sequence}`;
        if (status.phase === "member" && version !== valuesVersion) {
            const [keys] = await this.client.call(PATH, `${NAME}.Database`, "Read", ["groups", 1], { type: "su" });
            groupValues = new Map(Object.entries(keys).map(([path, values]) => [path.slice("groups/".length), values]));
            valuesVersion = version;
        }
        await this.readAccess();
        // reload() and refresh() can overlap, and the older answer can arrive last.
        if (reading > this.readingShown)
            Object.assign(this, { status, groupValues, valuesVersion, readingShown: reading, seen: new Date(), trouble: null });
    }

    // Returns when the status is current, or `trouble` says why it is not.
    async reload() {
        await this.readStatus().catch(error => { this.trouble = error });
        this.changed();
    }

    onSignal(iface, signal, [kind, object, from, to]) {
        // The signal has the internal wording, so it only prompts a new reading.
        if (iface === NAME && signal === "Event" && isNews({ kind, object, from, to }))
            this.eventsTimer ??= setTimeout(() => this.eventsRead.then(() => { this.eventsRead = this.readEvents() }), PAUSE_MS);
        this.refresh();
    }

    addEvents(more) {
        const news = more.filter(isNews);
        if (!news.length)
            return;
        const all = new Map([...news.reverse(), ...this.events].map(event => [JSON.stringify({ ...event, cause: "" }), event]));
        this.events = [...all.values()].sort((a, b) => b.time - a.time).slice(0, EVENTS_MAX);
        this.changed();
    }

    // The last events as people read them: names instead of numbers.
    // `names`: only of these groups and resources.
    lastEvents(count, names) {
        const nodes = Object.fromEntries(this.status.nodes.map(node => [node.id, node.name]));
        const named = event => event.kind !== "VALUE" ? event
            : { ...event, object: event.object.match(OWNER)[1], from: nodes[event.from], to: nodes[event.to] || "no node" };
        return this.events.map(named).filter(event => !names || (GROUP_KINDS.includes(event.kind) && names.has(event.object))).slice(0, count);
    }

    async readEvents() {
        this.eventsTimer = null;
        try {
            const lines = await this.call("PlainEvents", "as", [[...KINDS, "REGROUP"]]);
            const events = lines.split("\n").filter(Boolean).map(JSON.parse).map(({ wall_time_ms: time, kind, object, old_value: from, new_value: to, cause }) =>
                ({ time, kind, object, from, to, cause }));
            this.departures = departuresIn(events);
            this.addEvents(events);
            this.past = "No events since holdfastd started.";
        } catch (error) {
            this.past = `Cannot load the events: ${errorText(error)}`;
        }
        this.changed();
    }

    // Asks for the state; while that is under way, once more afterwards.
    async refresh() {
        if (this.isAsking) {
            this.isStale = true;
            return;
        }
        this.isAsking = true;
        const begun = Date.now();
        const client = this.client;
        const slow = setTimeout(() => {
            this.trouble = { message: "The local holdfastd has not answered for several seconds." };
            this.changed();
        }, SLOW_MS);
        try {
            await this.readStatus();
        } catch (error) {
            // Of a client that was replaced meanwhile it says nothing.
            if (client === this.client)
                this.trouble = error;
            this.isStale = true;
        }
        clearTimeout(slow);
        this.changed();
        await wait(this.trouble ? RETRY_MS : PAUSE_MS + PAUSE_FACTOR * (Date.now() - begun));
        this.isAsking = false;
        if (this.isStale) {
            this.isStale = false;
            this.refresh();
        }
    }

    async call(method, type, args) {
        const reply = await this.client.call(PATH, NAME, method, args, { type });
        return reply[0];
    }

    // A method that answers with JSON.
    async ask(method, type, args) {
        return JSON.parse(await this.call(method, type, args));
    }

    // What would come of a command: [verb, object, target, properties, force].
    whatIf([verb, object, target, properties, force = false]) {
        // A drain is judged as far as it goes: the forecast tells what has nowhere to go.
        return this.ask("WhatIf", "asasa(sssasb)", [[], [], [[verb, object, target, properties, force || verb === "node-pause"]]]);
    }

    // Returns when the effect is there, or not in time (an error). The answer is a remark, or empty.
    command([verb, object, target, properties, force = false], waitMs = 60000) {
        return this.call("Command", "sssasbu", [verb, object, target, properties, force, waitMs]);
    }
}
