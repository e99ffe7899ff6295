// Answers to questions that a view asks once: what is known so far, and what went wrong.
import { el } from "./dom.js";
import { errorText } from "./words.js";

export class Answers {
    constructor(changed) {
        this.changed = changed;
        this.all = new Map();
    }

    // Asked again when `version` is another than last time; until then the old answer stays.
    get(topic, version, ask) {
        const known = this.all.get(topic);
        if (known?.version === version)
            return known;
        const answer = { version, value: known?.value };
        this.all.set(topic, answer);
        answer.ready = ask().then(value => { answer.value = value }, error => { answer.error = error })
                .then(() => this.all.get(topic) === answer && this.changed());
        return answer;
    }

    clear() {
        this.all.clear();
    }
}

export function answerView(answer, draw) {
    return [
        answer.error && el("p", { class: "bad message", role: "alert" }, errorText(answer.error)),
        answer.value ? draw(answer.value) : !answer.error && el("p", {}, "Asking the cluster…"),
    ];
}

