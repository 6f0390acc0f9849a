// The configuration as somebody edits it. It outlives a change of the screen, of the node and of the session, and
// follows its author into the tab of her next login. It may hold secrets, so the browser stores none of it.

import { change, may, state } from "./state.js";

/** @import { Export } from "./documents.js" */
/** @typedef {{text: string, base: Export, source: string}} Draft what is being edited, and what it was made from */

/** `orphan`: a session ended over it. */
export const editing = { draft: /** @type {Draft?} */ (null), author: "", orphan: false };

const tabs = new BroadcastChannel("holdfast-draft");
let askedFor = "";

function person() {
    return JSON.stringify([state.status?.cluster.name, state.status?.you?.name]);
}

/** The draft, if something would be lost with it. */
export function unsaved() {
    const { draft } = editing;
    return draft && draft.text !== draft.base.text ? draft : null;
}

/** @param {Draft} draft */
export function beginDraft(draft) {
    change(editing, { draft, author: person(), orphan: false });
}

/** Its unchanged copies in other tabs end with it. */
export function endDraft() {
    tabs.postMessage({ author: editing.author, ended: editing.draft?.text });
    change(editing, { draft: null });
}

/** Asks the other tabs, once, for what this person was editing when her session ended. */
export function seekDraft() {
    if (askedFor === person() || !may("administer"))
        return;
    askedFor = person();
    tabs.postMessage({ author: askedFor, wanted: true });
}

tabs.addEventListener("message", ({ data }) => {
    const own = data.author === editing.author && unsaved();
    if (data.wanted && own && editing.orphan)
        tabs.postMessage({ author: editing.author, draft: own });
    else if (data.draft && data.author === askedFor && !editing.draft)
        beginDraft(data.draft);
    else if (own && editing.orphan && data.ended === own.text)
        change(editing, { draft: null });
});

addEventListener("beforeunload", event => unsaved() && event.preventDefault());
