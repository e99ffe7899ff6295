// Makes elements, and brings what is shown up to date without losing focus, scroll position or what was typed.
// Texts become text nodes: nothing that people or programs supplied is ever read as HTML.

const SVG = "http://www.w3.org/2000/svg";
const HANDLERS = ["onclick", "onchange", "oninput", "onsubmit"];

function fill(node, attributes, children) {
    for (const [name, value] of Object.entries(attributes)) {
        if (value === undefined || value === null || value === false)
            continue;
        if (HANDLERS.includes(name))
            node[name] = value;
        else
            node.setAttribute(name, value === true ? "" : value);
    }
    node.append(...children.flat(Infinity).filter(child => child !== null && child !== undefined && child !== false && child !== ""));
    return node;
}

export function el(tag, attributes = {}, ...children) {
    return fill(document.createElement(tag), attributes, children);
}

export function svg(tag, attributes = {}, ...children) {
    return fill(document.createElementNS(SVG, tag), attributes, children);
}

const keyOf = node => node.dataset?.key;

function isAlike(old, fresh) {
    return old.nodeType === fresh.nodeType && old.nodeName === fresh.nodeName && keyOf(old) === keyOf(fresh);
}

function updateAttributes(old, fresh) {
    for (const { name } of [...old.attributes]) {
        // Whether a section is open is up to the reader.
        if (!fresh.hasAttribute(name) && name !== "open")
            old.removeAttribute(name);
    }
    for (const { name, value } of fresh.attributes) {
        if (name !== "open" && old.getAttribute(name) !== value)
            old.setAttribute(name, value);
    }
    for (const handler of HANDLERS)
        old[handler] = fresh[handler];
}

function update(old, fresh) {
    if (old.nodeType === Node.TEXT_NODE) {
        if (old.data !== fresh.data)
            old.data = fresh.data;
        return;
    }
    const { value, checked } = fresh;
    updateAttributes(old, fresh);
    updateChildren(old, fresh);
    // A control with a name belongs to a form, which owns its value.
    if (old.matches(":is(input, select, textarea)[name]")) {
        if (old.value !== value)
            old.value = value;
        if (old.type === "radio")
            old.checked = checked;
    }
}

function updateChildren(old, fresh) {
    const keyed = new Map([...old.children].filter(keyOf).map(child => [keyOf(child), child]));
    let at = old.firstChild;
    for (const next of [...fresh.childNodes]) {
        const known = keyOf(next) ? keyed.get(keyOf(next)) : at;
        if (!known || !isAlike(known, next)) {
            old.insertBefore(next, at);
            continue;
        }
        if (known === at)
            at = at.nextSibling;
        else
            old.insertBefore(known, at);
        update(known, next);
    }
    while (at) {
        const next = at.nextSibling;
        at.remove();
        at = next;
    }
}

// Makes the children of `place` those given. Elements with the same data-key stay the same ones.
export function show(place, ...children) {
    const focused = document.activeElement;
    const fresh = document.createElement(place.localName);
    fresh.append(...children.flat(Infinity).filter(Boolean));
    updateChildren(place, fresh);
    if (focused !== document.activeElement && place.contains(focused))
        focused.focus({ preventScroll: true });
}
