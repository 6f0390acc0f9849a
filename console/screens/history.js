// History: what the cluster decided and who asked for it; searched, filtered, and handed out as a file.

import { csv } from "../lib/csv.js";
import { download, h } from "../lib/dom.js";
import { clock, count, day, duration, matches, moment } from "../lib/words.js";
import { isFailover, isRollback, keptVersions } from "../model/past.js";
import { Question } from "../model/question.js";
import { change, isLive } from "../model/state.js";
import { fewOf } from "../model/verdict.js";
import { awaited, button, card, choice, more, quiet, searchField, versionLink, whyLink } from "../parts/bits.js";

/** @import { Entry, History, Status, Version } from "../model/documents.js" */

const HOUR_MS = 3_600_000;
const PERIODS = [["", "any time"], ["1", "the last hour"], ["24", "the last day"], ["168", "the last week"]];
const FAILURES = new Set(["node-lost", "exclude", "power"]);
/** The codes of reasons that nobody wanted. */
const FAULT = new RegExp("(lost|failed|missing|full|corrupt|bad|down|quarantined|timed-out)$|^(engine-|heartbeat-|"
    + "read-only|exhausted|foreign-key|no-reservations|no-owner-left|too-many-failovers)");
const SAME_MS = 1000;
/** @type {Record<string, (record: Entry) => boolean>} */
const KINDS = {
    "everything": () => true,
    "failures": record => record.planned === false || isFailover(record) || FAILURES.has(record.kind)
        || /^(failed|stranded)$/.test(record.text)
        || (record.kind !== "refused" && FAULT.test(record.reason?.code ?? "")),
    "starts and moves": record => record.planned !== undefined,
    "commands": record => Boolean(record.by),
    "nodes": record => /^(node-|regime|power)/.test(record.kind),
    "configuration": record => record.kind === "config",
};

const view = { search: "", kind: "everything", instance: "", node: "", hours: "", most: 100 };
/** @type {Question<History>} */
const records = new Question("history", 10_000);

/** With the version that it made. Of a node that comes or goes `by` names no person, but how it was.
 * @param {Entry} record @param {Version[]} versions @returns {Entry} */
function completed(record, versions) {
    if (record.by && (record.kind === "node-up" || record.kind === "node-lost" || /^for the /.test(record.by)))
        return { ...record, by: undefined, how: record.by };
    const off = (/** @type {Version} */ one) => Math.abs(one.time_ms - record.time_ms);
    const [version] = record.kind !== "config" ? []
        : versions.filter(one => one.what === "applied" && off(one) < SAME_MS).sort((a, b) => off(a) - off(b));
    return version ? { ...record, version } : record;
}

/** @param {Version} version */
function origin(version) {
    return isRollback(version) ? `rolled back to ${version.source}`
        : `applied${version.source ? ` from ${version.source}` : ""}`;
}

/** @param {Entry} record */
function particulars({ how, version }) {
    return version ? [`Version ${version.version}: ${origin(version)}`, ...version.changes ?? []].join("; ") : how;
}

/** What people call it, whatever its text does. @param {Entry} record */
function otherWords(record) {
    const { version, kind, planned, from, node } = record;
    return [isFailover(record) && "failover failed over", version && (isRollback(version) ? "rollback" : "apply"),
        kind === "assign" && from && from !== node && (planned ? "takeover moved" : "takeover"),
        kind === "restart" && "restarted", kind === "power" && "fencing fenced"];
}

/** The newest first. @param {Entry[]} all @param {number} nowMs */
function chosen(all, nowMs) {
    return all.filter(one => KINDS[view.kind](one) && (!view.instance || one.instance === view.instance)
        && (!view.node || one.node === view.node || one.from === view.node)
        && (!view.hours || nowMs - one.time_ms <= Number(view.hours) * HOUR_MS)
        && matches(view.search, [moment(one.time_ms), one.instance, one.node, one.text, one.reason?.text,
            one.choice?.text, one.by, particulars(one), ...otherWords(one)])).reverse();
}

/** @param {Entry[]} found */
function asCsv(found) {
    return csv([["time", "kind", "instance", "node", "from", "what", "reason", "choice", "by", "planned", "outage_ms",
        "particulars"],
        ...found.map(one => [new Date(one.time_ms).toISOString(), one.kind, one.instance, one.node, one.from, one.text,
            one.reason?.text, one.choice?.text, one.by, one.planned, one.outage_ms, particulars(one)])]);
}

/** @param {Entry} record @param {number} n @param {Entry[]} all */
function row(record, n, all) {
    const { time_ms, instance, text, reason, choice, by, outage_ms, how, version } = record;
    const why = [how, reason?.text, choice?.text].filter(one => one && one !== text).join("; ");
    return [(n === 0 || day(all[n - 1].time_ms) !== day(time_ms))
        && h("tr.day", { key: day(time_ms) }, h("th", { colspan: 4, scope: "colgroup" }, day(time_ms))),
    h("tr.record", { class: KINDS.failures(record) && "failure" },
        h("td.time", null, h("time", { datetime: new Date(time_ms).toISOString() }, clock(time_ms))),
        h("td.of", null, instance && whyLink(instance, record.member)),
        h("td.what", null, isFailover(record) && h("b", null, "Failover: "), text,
            outage_ms ? h("b", null, ` after ${duration(outage_ms)}`) : null,
            why && quiet(why),
            version && [h("p", null, versionLink(version.version), ": ", h("bdi", null, origin(version))),
                fewOf(version.changes ?? []).map(line => h("p.change", null, line))]),
        h("td.by", null, by && h("bdi", null, by)))];
}

/** @param {Status} status */
function filters({ instances, nodes }) {
    return h("div.tools.filters", null,
        searchField("Search the history", view.search, search => change(view, { search })),
        choice("Show", view.kind, Object.keys(KINDS), kind => change(view, { kind })),
        choice("Instance", view.instance, [["", "all"], ...instances.map(one => one.name)],
            instance => change(view, { instance })),
        choice("Node", view.node, [["", "all"], ...nodes.map(one => one.name)], node => change(view, { node })),
        choice("Period", view.hours, PERIODS, hours => change(view, { hours })));
}

/** @param {Status} status */
export function history(status) {
    const answer = records.get({ count: 512 }), { data } = answer;
    if (!data)
        return awaited(answer, isLive());
    const versions = keptVersions()?.versions ?? [], all = data.records.map(one => completed(one, versions));
    const found = chosen(all, status.time_ms), name = `${status.cluster.name}-history-${day(status.time_ms)}`;
    return card("History", [button("Export CSV", () => download(`${name}.csv`, "text/csv", asCsv(found))),
        button("Export JSON", () => download(`${name}.json`, "application/json", JSON.stringify(found, null, 1)))],
    filters(status), answer.failure && awaited(answer, true),
    h("p.quiet", { role: "status" }, `${found.length} of ${count(data.records.length, "record")}`,
        data.ever > data.kept && `; the cluster keeps the newest ${data.kept} of ${data.ever}`,
        `. Time zone: ${Intl.DateTimeFormat().resolvedOptions().timeZone}.`),
    found.length > 0 && h("table.records", null,
        h("thead", null, h("tr", null, ["Time", "Instance", "What happened", "By"].map(text =>
            h("th", { scope: "col" }, text)))),
        h("tbody", null, found.slice(0, view.most).map(row))), more(view, found.length));
}
