// Loads the history of the last 30 days, or as much of it as the node has.

import { failureOf } from "../link/link.js";
import { DAY_MS, DAYS } from "./availability.js";
import { Question } from "./question.js";
import { state } from "./state.js";

/** @import { Entry, History } from "./documents.js" */
/** @import { Link } from "../link/link.js" */
/** @typedef {{records: Entry[], from: number}} Archive No event is missing since `from`. */

const PAGE = 512;
const PAGES_MOST = 100;

/** @param {Link} link @param {AbortSignal} signal @returns {Promise<Archive>} */
async function load(link, signal) {
    const nowMs = state.status?.time_ms ?? 0, since_s = Math.floor((nowMs - DAYS * DAY_MS) / 1000);
    /** @type {History} */
    let page = await link.ask("history", { count: PAGE, since_s }, signal).catch(error => {
        if (failureOf(error).code !== "bad-request")
            throw error;
        return link.ask("history", { count: PAGE }, signal);    // older nodes have no archive
    });
    let { records } = page;
    for (let n = 1; page.before && n < PAGES_MOST; n++) {
        page = await link.ask("history", { count: PAGE, since_s, before: page.before }, signal);
        records = [...page.records, ...records];
    }
    const oldest = records[0]?.time_ms ?? nowMs;
    const from = Math.max(since_s * 1000, page.complete_since_ms ?? oldest, page.before ? oldest : 0);
    return { records: records.filter(one => one.time_ms >= from), from };
}

/** @type {Question<Archive>} */
export const archive = new Question(load, 60_000);
