// All that the page knows of the cluster, in one place. Whoever changes it calls redraw().

/** @import { Role, Status } from "./documents.js" */
/** @import { Failure, Link, Peer, Way } from "../link/link.js" */

const OLD_MS = 30_000;
const ROLES = ["view", "operate", "administer"];

export const state = {
    way: /** @type {Way?} */ (null),
    /** The node that answers now; null: none does. */
    link: /** @type {Link?} */ (null),
    /** Ends with the use of that link. */
    signal: new AbortController().signal,
    /** The newest that was heard; it stays when the connection goes. */
    status: /** @type {Status?} */ (null),
    /** When that was, by the browser's clock. */
    heardMs: 0,
    /** That node's sign of life has not come in time: it may be gone. */
    overdue: false,
    /** Differs whenever something has happened on which plans and explanations depend. */
    shape: "",
    /** Why no node answers. */
    failure: /** @type {Failure?} */ (null),
    /** The node that the page came from, and what is wrong with it while another one answers. */
    home: { name: "", trouble: "" },
    peers: /** @type {Peer[]} */ ([]),
    /** Of the address: the screen, and what it is to show. */
    route: ["now"],
};

/** The status was heard a moment ago, and the next change would be. */
export function isLive() {
    return state.link !== null && Date.now() - state.heardMs < OLD_MS;
}

/** And it is from a node that knows how the cluster is. */
export function isSure() {
    return isLive() && state.status?.cluster.current === true;
}

/** @param {Role} role */
export function may(role) {
    return ROLES.indexOf(state.status?.you?.role ?? "view") >= ROLES.indexOf(role);
}

let painter = () => {};
let due = false;

/** @param {() => void} paint */
export function paintWith(paint) {
    painter = paint;
}

/** Once, when all that changes now has. */
export function redraw() {
    if (due)
        return;
    due = true;
    queueMicrotask(() => {
        due = false;
        painter();
    });
}

/** @template {object} T @param {T} object @param {Partial<T>} fields */
export function change(object, fields) {
    Object.assign(object, fields);
    redraw();
}
