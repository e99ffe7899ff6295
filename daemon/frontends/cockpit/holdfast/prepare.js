// The form for `holdfast group prepare`. It runs the command as root, because holdfast-dbus has no access to disks.
import { Form } from "./form.js";
import { isWanted } from "./relations.js";
import { withHiddenSecrets } from "./words.js";

/** @typedef {import("./types.js").Field} Field */

/**
 * @typedef {object} Prepared The output of the command. See docs/reference/json.md.
 * @property {{mount_point: string, created: boolean}[]} filesystems
 * @property {string[]} plan
 * @property {string} consequence
 * @property {string[]} warnings
 * @property {string} tested_from
 */

/**
 * @param {string[]} args
 * @returns {Promise<Prepared>}
 */
async function groupPrepare(args) {
    const command = ["holdfast", "--json", "group", "prepare", ...args];
    try {
        return JSON.parse(await /** @type {any} */ (window).cockpit.spawn(command, { superuser: "try", err: "message" }));
    } catch (/** @type {any} */ error) {
        if (error.problem)
            throw error;
        let report;
        try {
            report = JSON.parse(error.message);
        } catch {
            report = { message: error.message }; // A command that was killed prints no JSON.
        }
        throw new Error([report.message, report.hint].filter(Boolean).join(". "), { cause: error });
    }
}

/**
 * @param {import("./types.js").Page} page
 * @param {import("./types.js").Group} group
 */
export function prepareStorage(page, group) {
    const { cluster } = page;
    /**
     * @param {string} type
     * @param {string} property
     * @returns {Promise<string[]>}
     */
    const valuesOf = (type, property) => Promise.all(cluster.status.resources.filter(resource => resource.group === group.name && resource.type === type)
            .map(async resource => (await cluster.ask("Settings", "ss", ["resource", resource.name])).values[property]));
    return new Form(page, `Prepare the storage of ${group.name}`, async form => {
        const mountPoints = await valuesOf("filesystem", "MountPoint");
        const disks = (await valuesOf("physical-disk", "Device")).map(withHiddenSecrets);
        /** @type {Field} */
        const data = { id: "data", label: "Existing data", kind: "choice",
            choices: [["", "Only format and mount"], ["move", `Move the database of ${cluster.status.node_name}, and start the group`]],
            help: "Holdfast can move PostgreSQL and MariaDB. This needs root's ssh access to the other nodes." };
        /** @type {Field} */
        const clients = { id: "clients", label: "Clients", kind: "text",
            help: "Optional: the subnet that may log in to PostgreSQL with a password, such as 192.0.2.0/24." };
        const movesData = () => form.value(data) !== "";
        /** @type {string[]} */
        let plan = [];

        /** @param {boolean} isDryRun */
        async function moveData(isDryRun) {
            const subnet = form.value(clients).trim();
            const result = await groupPrepare(["--move-data", isDryRun ? "--dry-run" : "--yes", "--", group.name, ...subnet ? [`Clients=${subnet}`] : []]);
            plan = result.plan;
            const remark = isDryRun ? `${result.consequence}. Keep this page open until then.`
                : `${group.name} is online, and ${result.tested_from} has connected to its virtual IP. ` +
                    `To return to the original data, run: holdfast group prepare ${group.name} --undo`;
            return { changes: [], warnings: result.warnings, moves: [], remark, plan };
        }

        /** @param {boolean} isDryRun */
        async function mount(isDryRun) {
            if (isWanted(cluster, group))
                throw new Error(`Cannot prepare ${group.name}: its service would start without its data. Take the group offline first.`);
            plan = [`The file systems are mounted on ${mountPoints.join(", ")}.`];
            const mounted = isDryRun ? [] : (await groupPrepare(["--yes", "--", group.name])).filesystems;
            const remark = mounted.map(entry => `Mounted the ${entry.created ? "new" : "existing"} file system on ${entry.mount_point}.`).join(" ");
            return { changes: [], warnings: [], moves: [], remark };
        }

        return {
            button: "Format empty disks and prepare",
            fields: () => movesData() ? [data, clients] : [data],
            notes: () => [
                ...disks.map(disk => `Disk ${disk} comes online on ${cluster.status.node_name}.`),
                "An empty disk is formatted. A disk with any contents is never formatted.",
                ...plan,
            ],
            submit: isDryRun => movesData() ? moveData(isDryRun) : mount(isDryRun),
            done: outcome => page.tell(outcome.warnings.length > 0 ? "bad" : "good",
                [outcome.remark, ...movesData() ? outcome.warnings : ["Copy the data of the service there, then bring the group online."]].join(" ")),
        };
    });
}
