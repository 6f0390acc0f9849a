// Why: an instance's last takeover as a time line, the nodes that were passed over, and the takeovers before it.

import { h } from "../lib/dom.js";
import { ago, duration, moment } from "../lib/words.js";
import { sayMove, takeoversOf } from "../model/past.js";
import { capitalized, namesOf, sentences } from "../model/problems.js";
import { Question } from "../model/question.js";
import { isLive, state } from "../model/state.js";
import { hindrance, sayPhase, toneOf } from "../model/verdict.js";
import { advice, awaited, badge, card, choice, note, passedOver, quiet, remedy, said, scroller }
    from "../parts/bits.js";
import { instanceButtons, operationButtons, rebuildButton } from "../parts/commands.js";
import { membersCard } from "../parts/members.js";

/** @import { History, Instance, Status, Step, Why } from "../model/documents.js" */

const EARLIER_MOST = 10;
const ROLES = new Map([["owner", "current owner"], ["next", "next target"], ["could", "eligible"]]);
/** History names the steps otherwise than why does. */
const KINDS = new Map([["reservation taken", "reservation"], ["address up", "address"]]);

/** @type {Question<Why>} */
const explanation = new Question("why", 10_000);
/** @type {Question<History>} */
const records = new Question("history", 60_000);

/** @param {number} fromMs @param {number} ms @param {number} wholeMs @param {string} kind */
function bar(fromMs, ms, wholeMs, kind, title = "") {
    return h("span.bar", { "data-kind": kind, class: !ms && "point", title: title || null,
        vars: { from: `${100 * fromMs / wholeMs}%`, share: `${100 * ms / wholeMs}%` } });
}

/** @param {Why} why */
function timeline({ timeline: steps, outage_ms, planned, fenced, failover, fence_attempts = [] }) {
    if (!steps.length)
        return null;
    const beginMs = steps[0].time_ms, wholeMs = Math.max(1, ...steps.map(step => step.time_ms - beginMs));
    const row = (/** @type {Step} */ { time_ms, kind, text, took_ms = 0 }) => {
        const atMs = Math.max(0, time_ms - beginMs), ms = kind === "online" ? 0 : Math.min(took_ms, atMs);
        return h("li", null, h("span.at", null, `+${duration(atMs)}`), h("span.what", null, text),
            h("span.lane", null, bar(atMs - ms, ms, wholeMs, kind)), h("span.took", null, ms > 0 && duration(ms)));
    };
    return card("Timeline", h("span.quiet", null, moment(beginMs)),
        outage_ms > 0 && h("p.outage", null, h("b", null, duration(outage_ms)),
            planned ? " from the request until online" : " without service"),
        h("ol.timeline", null, steps.map(row)),
        failover && h("p", null, failover.text),
        fence_attempts.map(({ time_ms, text }) => quiet(`Fencing, ${moment(time_ms)}: ${text}.`)),
        fenced && quiet(`${fenced.node} can no longer write its disks: fenced by ${fenced.by}.`));
}

/** @param {Why} why @param {Instance} instance @param {Status} status */
function choices({ timeline: steps, nodes }, instance, status) {
    const hindered = instance.phase === "online" && instance.next && hindrance(instance);
    const but = hindered && ` for a move; if ${instance.owner} failed, ${hindered}`;
    const decided = steps.find(step => step.kind === "decided");
    const list = h("ul.reasons", null, nodes.map(({ node, role, reason, hint }) => h("li", { key: node },
        h("b", null, node), h("span", null, ROLES.get(role) ?? reason?.text, role === "next" && but,
            hint && h("p.quiet", null, advice(hint))))));
    return h("div.columns", null,
        decided && card("Node selection", null, h("p", null, capitalized(decided.text, namesOf(status)), "."),
            passedOver(decided.rejected)),
        nodes.length > 0 && card("Node eligibility", null, nodes.length > 10 ? scroller("Nodes", list) : list));
}

/** @param {Why} why */
function failures({ failures = [] }) {
    return failures.length > 0 && card("What went wrong", null, h("ul.reasons", null,
        failures.map(({ node, time_ms, what, text, log }) => h("li", null, h("b", null, node),
            h("span", null, `${moment(time_ms)}: ${what}`,
                said({ detail: text, log: log ? { node, path: log } : undefined }))))));
}

/** @param {string} instance */
function earlier(instance) {
    const takeovers = takeoversOf(records.get({ instance, count: 512 }).data?.records ?? [])
        .filter(one => one.end.outage_ms && !one.first);
    const shown = takeovers.slice(0, EARLIER_MOST), longest = Math.max(...shown.map(one => one.end.outage_ms ?? 0));
    return shown.length > 1 && card("Recent outages", null, h("ol.timeline.earlier", null,
        shown.map(({ start, end }) => h("li", null, h("span.at", null, moment(end.time_ms)),
            h("span.what", null, start?.promotion ? sayMove(start) : (start ?? end).text,
                start?.reason && quiet(start.reason.text)),
            h("span.lane", null, bar(0, end.outage_ms ?? 0, longest, "whole"),
                end.phases?.map(({ name, at_ms, took_ms }) => took_ms ? bar(at_ms - took_ms, took_ms, longest,
                    KINDS.get(name) ?? name, `${name}: ${duration(took_ms)}`) : null)),
            h("span.took", null, duration(end.outage_ms ?? 0))))));
}

/** @param {Why} why @param {Instance} instance @param {Status} status */
function lead(why, instance, status) {
    const target = instance.recovery_target, story = why.copy?.story ?? [];
    const title = status.cluster.current ? why.what : `Last known state of ${instance.name}`;
    return h("section.card.lead", { "aria-label": instance.name },
        h("header", null, h("h2", null, title), badge(toneOf(instance), sayPhase(instance)),
            h("div.tools", null, instanceButtons(instance), operationButtons(instance))),
        why.because && h("p", null, h("b", null, "Reason: "), why.because.text, "."),
        instance.since_ms > 0 && quiet(`Since ${moment(instance.since_ms)} (${ago(instance.since_ms, status.time_ms)})`
            + `, generation ${instance.generation}.`),
        story.filter(one => one.time_ms).map(({ time_ms, text }) => h("p", null, `${moment(time_ms)}: ${text}.`)),
        sentences(story.filter(one => !one.time_ms).map(one => one.text), namesOf(status))
            .map(line => h("p", null, line)),
        instance.awaited && note("warn", `${instance.awaited.text}.`),
        instance.phase === "online" && target
            && h("p.quiet", null, `${instance.name}: ${target.text}. `, advice(target.hint ?? "")),
        why.condition && note("warn", why.condition), why.size_waits && note("warn", why.size_waits), said(why),
        why.retry_ms > 0 && quiet(`The next retry is at ${moment(why.retry_ms)}.`),
        why.hint && remedy(why.hint));
}

/** Without a name in the address: what is not served, else what changed hands last. @param {Status} status */
export function why(status) {
    const { instances, last } = status;
    const name = state.route[1]?.split("@")[0] || (instances.find(one => toneOf(one) === "bad")?.name
        ?? last?.instance ?? instances[0]?.name);
    const instance = instances.find(one => one.name === name);
    const picker = h("div.tools", null, choice("Instance", name ?? "", instances.map(one => one.name),
        chosen => location.hash = `#/why/${chosen}`));
    if (!instance)
        return [picker, note("none", name ? `There is no instance ${name}.` : "There is no instance yet.")];
    const answer = explanation.get({ instance: name }), { data } = answer;
    return [picker, !data || answer.failure ? awaited(answer, isLive())
        : [lead(data, instance, status),
            membersCard(instance, member => member.role !== "primary" && rebuildButton(member.name, name)),
            timeline(data), choices(data, instance, status), failures(data), earlier(name)]];
}
