// Availability: the last 30 days of each instance, with every outage and its cause.

import { csv } from "../lib/csv.js";
import { download, h } from "../lib/dom.js";
import { count, day, duration, matches, moment } from "../lib/words.js";
import { archive } from "../model/archive.js";
import { availabilityOf, DAY_MS, DAYS, overlap, percentage } from "../model/availability.js";
import { replicationGroups } from "../model/replication.js";
import { change, isSure } from "../model/state.js";
import { awaited, button, card, dataTable, facts, more, note, quiet, searchField } from "../parts/bits.js";

/** @import { Entry, Status } from "../model/documents.js" */
/** @import { Archive } from "../model/archive.js" */
/** @import { Outage } from "../model/availability.js" */
/** @typedef {ReturnType<availabilityOf> & {name: string}} Report */

const LEGEND = { good: "No outage", busy: "Planned outage", bad: "Unplanned outage", none: "No data" };
const view = { search: "", most: 20 };

/** @param {Status} status @param {Archive} history @returns {Report[]} */
function reports({ instances, time_ms }, { records, from }) {
    const period = { from: Math.max(from, time_ms - DAYS * DAY_MS), to: time_ms };
    const groups = replicationGroups(instances).filter(group => matches(view.search, group.map(one => one.name)))
        .map(group => ({ group, events: /** @type {Entry[]} */ ([]) }));
    const byName = new Map(groups.flatMap(({ group, events }) => group.map(one => [one.name, events])));
    let entered = false;
    for (const record of records) {
        // Ending maintenance for the whole cluster affects only the instances that were in it.
        const on = record.reason?.code === "maintenance-on", all = on || !entered;
        entered ||= on;
        if (record.instance)
            byName.get(record.instance)?.push(record);
        else if (record.kind === "maintenance")
            groups.filter(({ events }) => all || events.some(one => one.kind === "maintenance"))
                .forEach(one => one.events.push(record));
    }
    return groups.map(({ group: [primary], events }) =>
        ({ name: primary.copy?.source ?? primary.name, ...availabilityOf(primary, events, period) }));
}

/** One bar per 24 hours. Its height is the share of that time with data. @param {Report} report @param {number} now */
function strip({ up, outages }, now) {
    const bars = Array.from({ length: DAYS }, (_, n) => {
        const from = now - (DAYS - n) * DAY_MS, span = { from, to: from + DAY_MS };
        const own = outages.filter(one => one.to > from && one.from <= span.to), known = overlap([...up, ...own], span);
        const tone = own.some(one => !one.planned) ? "bad" : own.length ? "busy" : known ? "good" : "none";
        return h(`span.${tone}`, { vars: { share: `${100 * known / DAY_MS}%` },
            title: `24 h until ${moment(span.to)}: ${LEGEND[tone]}${known ? `; data for ${duration(known)}` : ""}` });
    });
    return h("div", null, h("div.days", { role: "img", "aria-label": count(outages.length, "outage") }, bars),
        h("div.head.quiet", null, h("span", null, day(now - DAYS * DAY_MS)), h("span", null, "now")));
}

/** @param {Outage} outage */
function outageRow({ from, to, exact, ongoing, planned, cause }) {
    return [`${exact ? "" : "before "}${moment(from)}`,
        `${exact ? duration(to - from) : "unknown"}${ongoing ? ", ongoing" : ""}`,
        planned ? "planned" : h("b", null, "unplanned"), cause?.text || "not recorded"];
}

/** @param {Report} report @param {number} nowMs */
function reportCard(report, nowMs) {
    const { name, upMs, downMs, plannedMs, outages } = report, known = upMs + downMs;
    const exact = outages.every(one => one.exact), time = (/** @type {number} */ ms) => ms ? duration(ms) : "none";
    const covered = known < 2 * DAY_MS ? time(known) : `${Math.floor(10 * known / DAY_MS) / 10}\u00a0days`;
    return card(name, null,
        facts({ "Availability": !exact ? "unknown" : known ? percentage(upMs, downMs) : "no data",
            "Time with data": covered, "Unplanned downtime": exact ? time(downMs - plannedMs) : "unknown",
            "Planned downtime": time(plannedMs) }),
        !exact && note("warn", "The start of an outage was not recorded, so the availability cannot be calculated."),
        strip(report, nowMs),
        outages.length > 0 && h("details", { open: outages.length <= 5 },
            h("summary", null, count(outages.length, "outage")),
            dataTable(`Outages of ${name}`, ["Start", "Duration", "Type", "Cause"], outages.map(outageRow).reverse())));
}

/** @param {Report[]} all */
function asCsv(all) {
    return csv([["instance", "start", "duration_ms", "ongoing", "planned", "code", "cause"],
        ...all.flatMap(({ name, outages }) => outages.map(one => [name, new Date(one.from).toISOString(),
            one.exact ? one.to - one.from : null, one.ongoing, one.planned, one.cause?.code, one.cause?.text]))]);
}

/** @param {Status} status */
export function availability(status) {
    const answer = archive.get(), { data } = answer;
    if (!data || !answer.fresh || !isSure())
        return awaited(answer, isSure());
    const all = reports(status, data), file = `${status.cluster.name}-outages-${day(status.time_ms)}.csv`;
    return [card(`Last ${DAYS} days`, [searchField("Search instances", view.search, search => change(view, { search })),
        button("Export CSV", () => download(file, "text/csv", asCsv(all)))],
    data.from > status.time_ms - DAYS * DAY_MS && h("p", null, `The history starts at ${moment(data.from)}.`),
    quiet("Each percentage refers only to the time with data. Outages count from the last sign of life."),
    h("ul.keys", null, Object.entries(LEGEND).map(([tone, text]) => h(`li.${tone}`, null, text)))),
    all.slice(0, view.most).map(one => reportCard(one, status.time_ms)),
    all.length ? more(view, all.length) : quiet("No instance matches.")];
}
