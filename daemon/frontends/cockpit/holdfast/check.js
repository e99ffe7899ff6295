// The report of `holdfast cluster check`: every node, looked at from all sides.
import { answerView } from "./answer.js";
import { actButton } from "./dialog.js";
import { el } from "./dom.js";
import { section, table } from "./table.js";
import { badge } from "./words.js";

function report(check) {
    const items = Object.keys(check.nodes[0]?.items || {});
    const rows = check.nodes.map(({ node, items: verdicts }) => ({
        key: node, cells: [node, ...items.map(item => verdicts[item] ? badge(verdicts[item] === "ok" ? "ok" : "FAILED") : "not looked at")],
    }));
    return [
        el("p", { role: "status" }, check.sound ? "Nothing is wrong." : "Something is wrong: see below what to do."),
        !check.sound && el("ul", { class: "findings" }, check.findings.map(it =>
            el("li", {}, el("strong", {}, `${it.node}, ${it.item}: `), it.text, it.remedy && el("small", {}, it.remedy)))),
        table("Report", ["Node", ...items], rows),
    ];
}

export function checkView(page) {
    const answer = page.lastCheck();
    const isUnderWay = answer && !answer.value && !answer.error;
    return section("Check of the cluster",
        el("p", {}, "Asks every node whether it could take over: service, release, networks, clock, quorum, disks, space, protection. It changes nothing and takes up to a minute."),
        actButton(isUnderWay ? "Checking…" : "Check now", !isUnderWay, () => page.checkAgain()),
        answer && !isUnderWay && answerView(answer, report));
}
