// The keyboard keeps its place when what had the focus is drawn no more, also behind a dialog.

/** @type {{element: HTMLElement, label: string?, around: HTMLElement[]}?} */
let place = null;
/** @type {Element?} What has the focus for want of the right thing, which may come back. */
let standIn = null;
let inDialog = false;

/** @param {Element?} element */
function usable(element) {
    return Boolean(element?.isConnected && element !== document.body && !element.matches(":disabled")
        && !element.closest("dialog"));
}

/** @param {HTMLElement} element */
function placeOf(element) {
    const around = [];
    for (let one = element.parentElement; one; one = one.parentElement)
        around.push(one);
    return { element, label: element.getAttribute("aria-label"), around };
}

/** @param {HTMLElement[]} around the nearest first @returns {HTMLElement?} */
function neighbour(around) {
    for (const one of around.filter(one => one.isConnected && one.closest(".screen"))) {
        const found = one.querySelector("textarea") ?? one.querySelector("button:enabled, [role=button], a[href]");
        if (found)
            return /** @type {HTMLElement} */ (found);
    }
    return document.querySelector("main");
}

/** @param {HTMLElement} page @param {() => void} paint */
export function keepingFocus(page, paint) {
    const before = /** @type {HTMLElement} */ (document.activeElement);
    if (!inDialog && before !== standIn)
        place = page.contains(before) ? placeOf(before) : null;
    paint();
    inDialog = Boolean(document.querySelector("dialog[open]"));
    const now = document.activeElement;
    if (inDialog || !place || (usable(now) && now !== standIn))
        return;
    const { element, label, around } = place;
    const same = [element, label ? page.querySelector(`[aria-label="${CSS.escape(label)}"]`) : null].find(usable);
    const next = /** @type {HTMLElement?} */ (same ?? (usable(now) ? now : neighbour(around)));
    standIn = same ? null : next;
    next?.focus({ preventScroll: true });
}
