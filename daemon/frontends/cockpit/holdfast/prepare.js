// The form that creates the file systems of a group and copies the data of its service. It runs programs as root,
// because holdfast-dbus has no access to disks.
import { Form } from "./form.js";
import { isWanted } from "./relations.js";
import { withHiddenSecrets } from "./words.js";

/** @typedef {import("./types.js").Field} Field */

// Arguments: source, units.
const CHECK_SOURCE = `
[ -d "$1" ] || { printf 'Cannot copy %s: the directory does not exist on this node' "$1" >&2; exit 1; }
shift
for unit; do
    ! systemctl is-active --quiet -- "$unit" || { printf 'Cannot copy the data: %s is running. Stop the service first' "$unit" >&2; exit 1; }
done`;

// Arguments: source, mount point, name. Relative paths keep the copy off the root disk if the group moves meanwhile.
// The copy gets its name only when it is complete.
const COPY = `
refuse() { printf 'Cannot copy the data to %s: %s' "$destination" "$1" >&2; exit 1; }
destination=$2/$3
cd -- "$2"
mountpoint -q . || refuse 'the file system is not mounted on this node'
exec 9<.
flock -n 9 || refuse 'another copy is in progress'
[ ! -e "./$3" ] || refuse 'the destination already exists'
trap 'rm -rf --one-file-system .holdfast-copy' EXIT
rm -rf --one-file-system .holdfast-copy
cp -aT -- "$1/." .holdfast-copy
sync -f .
mv -T .holdfast-copy "./$3"
sync -f .`;

/**
 * Returns the output of the program.
 * @param {string[]} command
 * @returns {Promise<string>}
 */
async function runAsRoot(command) {
    try {
        return await /** @type {any} */ (window).cockpit.spawn(command, { superuser: "try", err: "message" });
    } catch (/** @type {any} */ error) {
        if (error.problem)
            throw error;
        let report;
        try {
            report = JSON.parse(error.message);
        } catch {
            report = { message: error.message }; // Only the holdfast command reports errors as JSON.
        }
        throw new Error([report.message, report.hint].filter(Boolean).join(". "), { cause: error });
    }
}

/**
 * @param {string} script
 * @param {string[]} args
 */
const runScript = (script, args) => runAsRoot(["sh", "-ec", script, "sh", ...args]);

/** @param {string} path */
const normalized = path => path.trim().replace(/\/+/g, "/").replace(/\/$/, "");

/**
 * Returns the directory and the name of a path.
 * @param {string} path
 */
function splitPath(path) {
    const parts = normalized(path).split("/");
    return [parts.slice(0, -1).join("/"), parts[parts.length - 1]];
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
        const mountPoints = (await valuesOf("filesystem", "MountPoint")).map(normalized);
        const disks = (await valuesOf("physical-disk", "Device")).map(withHiddenSecrets);
        const units = await valuesOf("systemd-unit", "Unit");
        /** @type {Field} */
        const source = { id: "source", label: "Copy data from", kind: "text",
            help: `Optional: the current data directory of the service on ${cluster.status.node_name}. Stop the service first.`,
            check: path => path.trim().startsWith("/") && !mountPoints.some(point => `${point}/`.startsWith(`${normalized(path)}/`)) ? ""
                : "Enter an absolute path that does not contain the mount point." };
        /** @type {Field} */
        const destination = { id: "destination", label: "Copy data to", kind: "text", required: true, initial: `${mountPoints[0]}/data`,
            help: "A new directory. The service must be configured to use it on every node.",
            check: path => mountPoints.includes(splitPath(path)[0]) ? "" : `Enter a directory directly in ${mountPoints.join(" or ")}.` };
        const from = () => normalized(form.value(source));
        return {
            button: "Format empty disks and mount",
            fields: () => from() ? [source, destination] : [source],
            notes: () => [
                ...disks.map(disk => `Disk ${disk} comes online on ${cluster.status.node_name}.`),
                "An empty disk is formatted. A disk with any contents is never formatted.",
                `The file systems are mounted on ${mountPoints.join(", ")}.`,
                ...from() ? [`${from()} is copied to ${form.value(destination)}. The original stays unchanged. Keep this page open until the copy is done.`] : [],
            ],
            async submit(isDryRun) {
                let remark = "";
                if (isWanted(cluster, group))
                    throw new Error(`Cannot prepare ${group.name}: its service would start without its data. Take the group offline first.`);
                if (isDryRun && from())
                    await runScript(CHECK_SOURCE, [from(), ...units]);
                if (!isDryRun) {
                    /** @type {{filesystems: {mount_point: string, created: boolean}[]}} */
                    const result = JSON.parse(await runAsRoot(["holdfast", "--json", "--yes", "group", "prepare", "--", group.name]));
                    remark = result.filesystems.map(mounted => `Mounted the ${mounted.created ? "new" : "existing"} file system on ${mounted.mount_point}.`).join(" ");
                    if (from())
                        await runScript(COPY, [from(), ...splitPath(form.value(destination))]);
                }
                return { changes: [], warnings: [], moves: [], remark };
            },
            done: outcome => page.tell("good", `${outcome.remark} ${from() && "Copied the data. "}Now bring the group online.`),
        };
    });
}
