// What is shown while nothing is known of the cluster.

import { h } from "../lib/dom.js";
import { state } from "../model/state.js";
import { note, quiet, refusal } from "../parts/bits.js";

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
                h("p", null, "Open the link that it prints. It works once, and gives you the role you have there.")]));
}
