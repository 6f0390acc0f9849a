// What is shown while nothing is known of the cluster.

import { download, h } from "../lib/dom.js";
import { unsaved } from "../model/draft.js";
import { state } from "../model/state.js";
import { button, note, quiet, refusal } from "../parts/bits.js";

function keptDraft() {
    const draft = unsaved();
    return draft && h("div.stack", { key: "draft" },
        note("warn", h("b", null, "Your changes of the configuration are not applied. "),
            `Leave this tab open: after a login with a link of ${state.home.name || "this node"}, in any tab, `,
            "they are under Configuration again."),
        h("textarea.said.code",
            { "aria-label": "Your draft", readonly: true, rows: 8, wrap: "off", value: draft.text }),
        h("div.tools", null,
            button("Download the draft", () => download("cluster-draft.yaml", "application/yaml", draft.text))));
}

/** @param {string} refusedLink why the link that was opened did not log in */
export function entrance(refusedLink) {
    const { failure } = state;
    return h("main.entrance", { key: "entrance" }, h("div.card", null, h("span.mark", null), h("h1", null, "Holdfast"),
        !failure ? quiet("Asking the cluster…")
            : failure.code !== "no-session" ? [refusal(failure), quiet("The page keeps trying.")]
                : [refusedLink ? note("bad", `That link did not log you in: ${refusedLink}`)
                    : failure.message && note("none", "Your session has ended."),
                h("p", null, "There is no password. On any node of the cluster, as yourself:"),
                h("pre.said", null, "holdfast web login"),
                h("p", null, "Open the link that it prints. It works once, and gives you the role you have there.")],
        keptDraft()));
}
