// Trouble: all that wants a person's eye, the worst first, each with the step that ends it.

import { h } from "../lib/dom.js";
import { ago, matches, moment } from "../lib/words.js";
import { isRollback, keptVersions } from "../model/past.js";
import { capitalized, isConsequence, membershipWarning, namesOf } from "../model/problems.js";
import { change, isLive, isSure } from "../model/state.js";
import { allLosses, fewOf, headline, problems, sayLosses } from "../model/verdict.js";
import { icon, more, note, passedOver, quiet, remedy, said, searchField, versionLink, whyLink } from "../parts/bits.js";
import { nodeButton, onlineButton } from "../parts/commands.js";

/** @import { Instance, Loss, Status, Warning } from "../model/documents.js" */

const TRIED_AGAIN = new Set(["stranded", "failed", "offline", "start-failed"]);
const RESUMED = /drained|quarantined/;
const IN_THE_PLAN = /^(last-vote|no-next|not-carried)$/;
const BEFORE_MS = 900_000;  // so long before a trouble a change is worth a look
const SAME_MS = 1000;

const view = { search: "", most: 50 };

/** @param {Warning} warning */
function isCritical({ severity }) {
    return severity === "critical";
}

/** @param {Status} status */
export function troubleCount(status) {
    return status.warnings.length;
}

/** For the few warnings that come without a step. @param {Warning} warning */
function stepFor({ code, instance, node }) {
    if (code.startsWith("witness"))
        return "Start the other nodes, or repair the connection to the witness. For details, run: holdfast validate";
    return instance ? `For details, open the Why page or run: holdfast why ${instance}`
        : `On ${node ?? "a node"}: holdfast validate; journalctl -u holdfastd -n 50`;
}

/** @param {string} key @param {"bad" | "warn"} tone @param {string} title
 * @param {import("../lib/dom.js").Content[]} content */
function item(key, tone, title, ...content) {
    return h(`li.card.warning.${tone}`, { key }, icon(tone), h("div", null, h("h2", null, title), ...content));
}

/** The newest change that names the instance, else the newest. @param {Instance} instance @param {number} sinceMs */
function changedBefore({ name }, sinceMs) {
    const kept = keptVersions(), names = (/** @type {string} */ line) => line.split(/[\s:,]+/).includes(name);
    const near = kept?.versions.filter(({ what, time_ms }) => what === "applied" && time_ms < sinceMs + SAME_MS
        && time_ms > sinceMs - BEFORE_MS).reverse() ?? [];
    const one = near.find(({ changes }) => changes?.some(names)) ?? near[0];
    if (!kept || !one)
        return null;
    const changes = [...one.changes ?? []].sort((a, b) => Number(names(b)) - Number(names(a)));
    return note("none", h("p", null,
        h("b", null, `The configuration was ${isRollback(one) ? "rolled back" : "changed"} just before: `),
        versionLink(one.version), `, ${moment(one.time_ms)}`, one.who && [", by ", h("bdi", null, one.who)], ". ",
        one.version > kept.oldest && versionLink(one.version - 1, "See the version before it")),
    fewOf(changes).map(line => h("p.change", null, line)));
}

function planLink() {
    return h("a", { href: "#/plan" }, "See the plan");
}

/** @param {Warning} warning @param {Status} status @param {Set<string>} names */
function ofWarning(warning, status, names) {
    const { code, text, hint, since_ms, retry_ms } = warning;
    const instance = status.instances.find(one => one.name === warning.instance);
    const key = [code, warning.node, warning.member ?? warning.instance].join();
    const node = RESUMED.test(code) && status.nodes.find(one => one.name === warning.node);
    return item(key, isCritical(warning) ? "bad" : "warn", capitalized(text, names),
        since_ms ? quiet(`Since ${moment(since_ms)} (${ago(since_ms, status.time_ms)})`
            + (retry_ms ? `; next retry at ${moment(retry_ms)}.` : ".")) : null,
        said(warning), passedOver(warning.rejected),
        instance && TRIED_AGAIN.has(code) && changedBefore(instance, since_ms || instance.since_ms),
        remedy(hint ?? stepFor(warning)),
        (instance || node || IN_THE_PLAN.test(code)) && h("div.tools", null, node && nodeButton(node),
            instance && [TRIED_AGAIN.has(code) && onlineButton(instance),
                whyLink(instance.name, `Why: ${instance.name}`)],
            IN_THE_PLAN.test(code) && planLink()));
}

/** @param {Status} status @param {Loss[]} losses */
function ofPlan({ nodes }, losses) {
    if (!losses.length)
        return null;
    const { data, fresh, failure } = allLosses();
    const away = nodes.some(node => node.state !== "up" || node.drained || node.quarantined);
    const changes = fresh ? data?.heal?.changes.map(one => one.text) ?? [] : [];
    return item("plan", "warn", "Another node failure would not be tolerated",
        fewOf(sayLosses(losses), 6).map(line => h("p", null, line)),
        remedy([away && "Bring back the nodes that are down or drained", ...changes].filter(Boolean).join("; or: ")
            || (fresh || failure ? "Open Plan to see which capacity to add." : "Calculating…")),
        h("div.tools", null, planLink()));
}

/** @param {Status} status */
export function trouble(status) {
    const { tone, title } = headline(status), { warnings, losses } = problems(status), names = namesOf(status);
    if (!troubleCount(status)) {
        return isSure() ? note(tone, h("b", null, "There are no warnings. "), title, ".")
            : quiet("No warnings are known.");
    }
    const inBanner = isLive() && !isSure() && membershipWarning(status);
    const found = warnings.filter(one => one !== inBanner && matches(view.search, [one.text, one.code]));
    const items = found.slice(0, view.most).map(one => ofWarning(one, status, names));
    const causes = found.filter(one => isCritical(one) || !isConsequence(one)).length;
    return [(status.warnings.length >= 10 || view.search) && h("div.tools", null,
        searchField("Search warnings", view.search, search => change(view, { search }))),
    h("ul.stack", null, items.slice(0, causes), !view.search && ofPlan(status, losses), items.slice(causes)),
    inBanner && warnings.length === 1 && quiet("No other warnings are known."),
    more(view, found.length)];
}
