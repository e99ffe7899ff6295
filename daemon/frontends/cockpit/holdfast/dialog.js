// A dialog: keeps the focus while it is open, closes with Escape, and gives the focus back.
import { el, show } from "./dom.js";

// The button that acts. While it cannot, it keeps the focus: a disabled one would lose it.
export function actButton(text, isReady, act, kind = "primary") {
    return el("button", { type: "button", class: kind, "aria-disabled": String(!isReady), onclick: () => isReady && act() }, text);
}

let number = 0;

// `draw(dialog)` returns its content below the title, and is asked again by dialog.redraw().
export function openDialog(title, draw) {
    const before = document.activeElement;
    const heading = `dialog-${++number}`;
    const content = el("div");
    const dialog = el("dialog", { "aria-labelledby": heading }, el("h2", { id: heading }, title), content);
    dialog.redraw = () => show(content, draw(dialog));
    dialog.addEventListener("close", () => {
        dialog.remove();
        if (before?.isConnected)
            before.focus();
        else
            document.getElementById("view").focus();
    });
    document.body.append(dialog);
    dialog.redraw();
    dialog.showModal();
    return dialog;
}
