// The report of `holdfast cluster check`: every node, looked at from all sides.
import { answerView } from "./answer.js";
import { actButton } from "./dialog.js";
import { el } from "./dom.js";
import { hintView } from "./hints.js";
import { section, table } from "./table.js";
import { badge } from "./words.js";

function report(page, check) {
    const items = Object.keys(check.nodes[0]?.items || {});
    const rows = check.nodes.map(({ node, items: verdicts }) => ({
        key: node, cells: [node, ...items.map(item => verdicts[item] ? badge(verdicts[item]) : "not checked")],
    }));
    return [
        el("p", { role: "status" }, check.sound ? "No problems found." : "The check found problems. Follow the hints below."),
        !check.sound && el("ul", { class: "findings" }, check.findings.map(it =>
            el("li", {}, el("strong", {}, `${it.node}, ${it.item}: `), it.text, it.remedy && el("small", {}, hintView(page, it.remedy))))),
        check.remarks.map(text => el("small", {}, text)),
        table("Report", ["Node", ...items], rows),
    ];
}

export function checkView(page) {
    const answer = page.lastCheck();
    const isUnderWay = answer && !answer.value && !answer.error;
    return section("Cluster check",
        el("p", {}, "Checks whether every node can take over: service, release, networks, clock, quorum, disks, space, protection. The check changes nothing and takes up to a minute."),
        page.cluster.mayChange && actButton(isUnderWay ? "Checking…" : "Check now", !isUnderWay, () => page.checkAgain()),
        answer && !isUnderWay && answerView(answer, check => report(page, check)));
}
