// Screens describe what they show with h(); draw() makes the page so. Elements that are there already stay, and with
// them focus, selection and scrolling. Text only ever becomes a text node: nothing here reads markup.

/**
 * `key` tells siblings apart, `on` has listeners, `vars` custom properties of the style, `value` and `checked` are
 * those of a field; all else is an attribute, left out if false, null or undefined.
 * @typedef {{key?: string | number, on?: Listeners, vars?: Record<string, string | number>, [name: string]: unknown}}
 *     Props
 * @typedef {{[Type in keyof HTMLElementEventMap]?: (event: HTMLElementEventMap[Type]) => unknown}} Listeners
 * @typedef {{tag: string, props: Props, children: (View | string)[]}} View
 * @typedef {View | string | number | false | null | undefined} One
 * @typedef {One | (One | (One | One[])[])[]} Content
 */

const SVG = "http://www.w3.org/2000/svg";
const NO_ATTRIBUTES = new Set(["key", "on", "vars", "value", "checked"]);

/** @type {WeakMap<Node, View>} */
const drawn = new WeakMap();

/**
 * @param {string} selector "li.warning.old"
 * @param {Props | null} [props]
 * @param {Content[]} content
 * @returns {View}
 */
export function h(selector, props, ...content) {
    const [tag, ...classes] = selector.split(".");
    const all = [...classes, props?.class].filter(Boolean).join(" ");
    return { tag, props: { ...props, class: all || null }, children: flatten(content) };
}

/** @param {Content[]} content */
function flatten(content) {
    return content.flat(4).filter(one => one || one === 0).map(one => (typeof one === "object" && one) || String(one));
}

/** @param {Event} event */
function dispatch(event) {
    const listeners = drawn.get(/** @type {Node} */ (event.currentTarget))?.props.on;
    /** @type {Record<string, (event: Event) => unknown> | undefined} */ (listeners)?.[event.type]?.(event);
}

/** @param {HTMLElement} element @param {Props} was @param {Props} now */
function setProps(element, was, now) {
    for (const name in { ...was, ...now }) {
        const value = now[name];
        if (NO_ATTRIBUTES.has(name) || value === was[name])
            continue;
        if (value === false || value === null || value === undefined)
            element.removeAttribute(name);
        else
            element.setAttribute(name, value === true ? "" : String(value));
    }
    for (const name in { ...was.vars, ...now.vars })
        if (now.vars?.[name] !== was.vars?.[name])
            element.style.setProperty(`--${name}`, String(now.vars?.[name] ?? ""));
    for (const type in now.on)
        element.addEventListener(type, dispatch);
}

/** @param {HTMLInputElement} field @param {Props} props */
function setField(field, props) {
    if ("value" in props && field.value !== props.value)
        field.value = String(props.value);
    if ("checked" in props)
        field.checked = Boolean(props.checked);
}

/** @param {View | string | undefined} view */
function identity(view) {
    return typeof view === "object" ? `${view.tag} ${view.props.key ?? ""}` : "";
}

/** @param {Element} parent @param {View | string} view @returns {ChildNode} */
function create(parent, view) {
    if (typeof view === "string")
        return document.createTextNode(view);
    return view.tag === "svg" || parent.namespaceURI === SVG ? document.createElementNS(SVG, view.tag)
        : document.createElement(view.tag);
}

/** @param {ChildNode} node @param {View | string} view */
function update(node, view) {
    if (typeof view === "string") {
        if (node.nodeValue !== view)
            node.nodeValue = view;
        return;
    }
    const element = /** @type {HTMLInputElement} */ (node);
    setProps(element, drawn.get(node)?.props ?? {}, view.props);
    drawn.set(node, view);
    setChildren(element, view.children);
    setField(element, view.props);
}

/** @param {Element} parent @param {(View | string)[]} views */
function setChildren(parent, views) {
    /** @type {Map<string, ChildNode[]>} */
    const spare = new Map();
    for (let node = parent.lastChild; node; node = node.previousSibling) {
        const name = identity(drawn.get(node));
        (spare.get(name) ?? spare.set(name, []).get(name))?.push(node);
    }
    const nodes = views.map(view => spare.get(identity(view))?.pop() ?? create(parent, view));
    for (const left of spare.values())
        left.forEach(node => node.remove());
    let next = parent.firstChild;
    nodes.forEach((node, n) => {
        update(node, views[n]);
        if (node === next)
            next = node.nextSibling;
        else
            parent.insertBefore(node, next);
    });
}

/** @param {Element} parent @param {Content[]} content */
export function draw(parent, ...content) {
    setChildren(parent, flatten(content));
}

/** What the field of an event holds. @param {Event} event */
export function valueOf(event) {
    return /** @type {HTMLInputElement} */ (event.target).value;
}

/** Hands a text to the browser as a file. @param {string} name @param {string} type @param {string} text */
export function download(name, type, text) {
    const link = document.createElement("a");
    link.href = URL.createObjectURL(new Blob([text], { type }));
    link.download = name;
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
