// The newest takeover, and those that the same cause brought.

import { h } from "../lib/dom.js";
import { ago, duration } from "../lib/words.js";
import { isFailover, takeoversOf } from "../model/past.js";
import { Question } from "../model/question.js";
import { whyLink } from "./bits.js";

/** @import { History, Status } from "../model/documents.js" */
/** @import { Takeover } from "../model/past.js" */

const TOGETHER_MS = 60_000;
const SAME_MS = 1000;
const LINES_MOST = 3;
/** It did not run before: the cluster's figure may be that of the start alone. */
const STARTS = /^(requested-online|first-start|cold-start)$/;

/** @type {Question<History>} */
const history = new Question("history", 300_000);

/** @param {Takeover} one @param {Takeover} other */
function together({ start: a }, { start: b }) {
    return a && b && !a.promotion && !b.promotion
        && a.instance !== b.instance && a.from === b.from && Math.abs(a.time_ms - b.time_ms) < TOGETHER_MS
        && (isFailover(a) ? isFailover(b) : a.reason?.code === "drained" && b.reason?.code === "drained");
}

/** @param {{outage_ms?: number}} end */
function outage({ outage_ms }) {
    return outage_ms ? `; down for ${duration(outage_ms)}` : "";
}

/** @param {Status} status */
export function latest({ last, time_ms }) {
    if (!last)
        return null;
    const all = takeoversOf(history.get({ count: 512 }, String(last.time_ms)).data?.records ?? []);
    const own = all.find(({ end }) => end.instance === last.instance && end.time_ms > last.time_ms - SAME_MS);
    const others = all.filter(one => own && together(own, one)
        && one === all.find(({ end }) => end.instance === one.end.instance));
    /** @param {string} name @param {string} text @param {number} ms @param {string} rest */
    const line = (name, text, ms, rest) => h("p.last", null, whyLink(name, text), ` ${ago(ms, time_ms)}${rest}`);
    return [
        line(last.instance, last.text, last.time_ms,
            own?.offlineMs ? `; down for ${duration(own.end.time_ms - own.offlineMs)}, since it was taken offline`
                : last.planned && STARTS.test(last.reason?.code ?? "") ? "" : outage(last)),
        ...others.slice(0, LINES_MOST - 1).map(({ start, end }) => line(end.instance ?? "",
            `${end.instance} ${start?.planned ? "moved" : "failed over"} ${start?.from} -> ${start?.node}`,
            end.time_ms, outage(end))),
        others.length >= LINES_MOST && h("p.last", null,
            h("a", { href: "#/history" }, `And ${others.length - LINES_MOST + 1} more from ${own?.start?.from}`))];
}
