// Light or dark, as was chosen in Cockpit.

function isDark() {
    const chosen = localStorage.getItem("shell:style") || "auto";
    return chosen === "dark" || (chosen === "auto" && matchMedia("(prefers-color-scheme: dark)").matches);
}

function apply() {
    document.documentElement.classList.toggle("dark", isDark());
}

export function followTheme() {
    window.addEventListener("storage", event => event.key === "shell:style" && apply());
    // What tells of it within the same window.
    window.addEventListener("cockpit-style", apply);
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", apply);
    apply();
}
