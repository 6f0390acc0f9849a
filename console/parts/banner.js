// The banner at the top of a screen: first what happened, then its consequences, then what to do.

import { h } from "../lib/dom.js";
import { listed } from "../lib/words.js";
import { inCockpit } from "../link/cockpit.js";
import { capitalized, membershipWarning, namesOf } from "../model/problems.js";
import { isLive } from "../model/state.js";
import { headline } from "../model/verdict.js";
import { facts, icon, remedy } from "./bits.js";
import { incident, latest } from "./latest.js";

/** @import { Content } from "../lib/dom.js" */
/** @import { Status } from "../model/documents.js" */
/** @import { Headline, Tone } from "../model/verdict.js" */

/** A first clause that is short enough for a title, and the rest of the line. */
const CLAUSE = /^(.{1,80}?)(?:: |\. |\.$)(.*)$/s;

/** @param {string} line */
function paragraph(line) {
    return h("p", null, line);
}

/** @param {Tone} tone @param {string} title @param {Content[]} words @param {Content} [figures] */
function banner(tone, title, words, figures) {
    return h(`section.headline.${tone}`, { "aria-label": "Cluster health" }, icon(tone),
        h("div.words", null, h("h2", null, title), ...words), figures);
}

/** The title is a recent failover or restart, or else the first warning.
 * @param {Status} status @param {Headline} verdict @returns {{title: string, body: Content[], event?: boolean}} */
function story(status, { tone, title, lines }) {
    const event = (tone === "warn" || status.health?.severity === "ok") && incident(status, lines);
    if (event) {
        return { title: event.title, event: true,
            body: [event.lines, (tone === "warn" ? lines : [`${title}.`, ...lines]).map(paragraph)] };
    }
    const [, first, rest] = (tone === "warn" && CLAUSE.exec(lines[0] ?? "")) || [];
    return first ? { title: first,
        body: [capitalized(rest, namesOf(status)), ...lines.slice(1)].filter(Boolean).map(paragraph) }
        : { title, body: lines.map(paragraph) };
}

/** For Overview, while the cluster state is known. @param {Status} status */
export function healthBanner(status) {
    const verdict = headline(status), { cluster, nodes, instances, warnings } = status;
    const { title, body, event } = story(status, verdict), witness = cluster.witness_disk ?? cluster.witness_host;
    return banner(verdict.tone, title, [...body,
        warnings.length > 0 && h("p", null, h("a", { href: "#/trouble" }, "What to do")), !event && latest(status)],
    facts({
        "Available": `${instances.filter(one => one.health?.available ?? one.phase === "online").length}`
            + ` of ${instances.length}`,
        "Nodes up": `${nodes.filter(node => node.state === "up").length} of ${nodes.length}`,
        "Votes": `${cluster.votes} of ${cluster.expected}`,
        "Witness": witness ? (witness.answers ? "reachable" : "unreachable") : null }));
}

/** For every screen, while the cluster state is unknown. @param {Status} status @param {Content} detour */
export function unknownBanner(status, detour) {
    const { tone, title, lines } = headline(status), { self, nodes, warnings } = status;
    const others = inCockpit && `Cockpit on another node (${listed(nodes.map(node => node.name)
        .filter(name => name !== self.name))}) may have the current state.`;
    if (!isLive()) {
        return banner("bad", title, [lines.map(paragraph),
            paragraph(others ? `The page is trying to reconnect. ${others}`
                : "The page is trying to reconnect: do not reload it.")]);
    }
    const own = membershipWarning(status);
    return banner(tone, title, [lines.map(paragraph),
        warnings.some(one => one !== own) && h("p", null, h("a", { href: "#/trouble" }, "Other warnings")),
        remedy(own?.hint ?? `If this persists, run on ${self.name}: holdfast status; journalctl -u holdfastd -n 50`),
        h("p.aside", null, others || "This browser cannot reach a node with a newer state. ", detour)]);
}
