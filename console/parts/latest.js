// The newest takeover, and those that the same cause brought.

import { h } from "../lib/dom.js";
import { ago, duration, listed, moment } from "../lib/words.js";
import { isFailover, isFirstStart, routeOf, sayMove, takeoversOf } from "../model/past.js";
import { Question } from "../model/question.js";
import { whyLink } from "./bits.js";

/** @import { History, Last, Status } from "../model/documents.js" */
/** @import { Takeover } from "../model/past.js" */

const TOGETHER_MS = 60_000;
const SAME_MS = 1000;
const RECENT_MS = 3_600_000;
const LINES_MOST = 3;
/** It did not run before: the cluster's figure may be that of the start alone. */
const STARTS = /^(requested-online|cold-start)$/;
/** These warnings give the reason for a restart. */
const RESTARTED = /^engine-(ended|failed)$/;

/** @type {Question<History>} */
const history = new Question("history", 300_000);

/** @param {Takeover} one @param {Takeover} other */
function together({ start: a }, { start: b }) {
    return a && b && a.instance !== b.instance && routeOf(a).from === routeOf(b).from
        && Math.abs(a.time_ms - b.time_ms) < TOGETHER_MS
        && (isFailover(a) ? isFailover(b) : a.reason?.code === "drained" && b.reason?.code === "drained");
}

/** @param {Last} last */
function takeovers(last) {
    const all = takeoversOf(history.get({ count: 512 }, String(last.time_ms)).data?.records ?? []);
    const own = all.find(({ end }) => end.instance === last.instance && end.time_ms > last.time_ms - SAME_MS);
    const others = all.filter(one => own && together(own, one)
        && one === all.find(({ end }) => end.instance === one.end.instance));
    const from = own?.start && routeOf(own.start).from;
    return { own, others, from, shown: others.slice(0, LINES_MOST - 1),
        more: others.length >= LINES_MOST
            && h("a", { href: "#/history" }, `And ${others.length - LINES_MOST + 1} more from ${from}`) };
}

/** @param {Last} last */
function sayLast({ text }) {
    return text.replace(/ (\S+) -> (\S+)$/, " from $1 to $2");
}

/** @param {{outage_ms?: number}} end */
function outage({ outage_ms }) {
    return outage_ms ? `; down for ${duration(outage_ms)}` : "";
}

/**
 * The last unplanned takeover, for an hour or for as long as the node that it left is down. A later node failure
 * replaces it. @param {Status} status @param {string[]} stated the other lines of the banner
 */
export function incident({ last, time_ms, nodes, instances, warnings }, stated) {
    const instance = instances.find(one => one.name === last?.instance);
    if (!last || last.planned || isFirstStart(last) || instance?.phase !== "online")
        return null;
    const { own, others, shown, from, more } = takeovers(last), down = nodes.filter(node => node.state === "down");
    const lasts = down.some(node => node.name === from);
    const old = down.some(node => node.since_ms > last.time_ms) || (time_ms - last.time_ms > RECENT_MS && !lasts);
    if (old || own?.first)
        return null;
    /** @param {{instance: string?, time_ms: number, outage_ms?: number}} end @param {string?} [node] */
    const line = (end, node) => h("p", null, whyLink(end.instance ?? ""),
        ` came online on ${node} at ${moment(end.time_ms)} (${ago(end.time_ms, time_ms)})`,
        end.outage_ms ? `, after an outage of ${duration(end.outage_ms)}.` : ".");
    const reason = last.reason?.text, explained = lasts || stated.some(text => reason && text.includes(reason))
        || warnings.some(one => one.instance === last.instance && RESTARTED.test(one.code));
    const names = [own, ...others].map(one => one?.end.instance ?? "").sort();
    return { title: others.length ? `${listed(names, LINES_MOST)} failed over from ${from}` : sayLast(last),
        lines: [line(last, instance.owner), ...shown.map(({ start, end }) => line(end, start && routeOf(start).to)),
            more && h("p", null, more), reason && !explained && h("p", null, `Reason: ${reason}.`)] };
}

/** In small type, for a takeover that was planned or is no longer news. @param {Status} status */
export function latest({ last, time_ms }) {
    if (!last)
        return null;
    const { own, shown, more } = takeovers(last);
    const started = own?.first || isFirstStart(last) || (last.planned && STARTS.test(last.reason?.code ?? ""));
    /** @param {string} name @param {string} text @param {number} ms @param {string} rest */
    const line = (name, text, ms, rest) => h("p.last", null, whyLink(name, text), ` ${ago(ms, time_ms)}${rest}`);
    return [
        line(last.instance, sayLast(last), last.time_ms,
            own?.offlineMs ? `; down for ${duration(own.end.time_ms - own.offlineMs)}, since it was taken offline`
                : started ? "" : outage(last)),
        ...shown.map(({ start, end }) => start
            && line(end.instance ?? "", `${end.instance} ${sayMove(start)}`, end.time_ms, outage(end))),
        more && h("p.last", null, more)];
}
