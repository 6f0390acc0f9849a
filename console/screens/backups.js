// Backups: the time range that each instance can be restored to, its last verification, and the restore points.

import { h } from "../lib/dom.js";
import { ago, duration, listed, matches, moment, size } from "../lib/words.js";
import { Question } from "../model/question.js";
import { change, isSure } from "../model/state.js";
import { awaited, badge, card, dataTable, facts, more, note, quiet, searchField } from "../parts/bits.js";
import { backupButton } from "../parts/commands.js";

/** @import { Backup, Shipping, Status } from "../model/documents.js" */

const POINTS = 20;
const view = { search: "", most: 20 };
/** @type {Question<{marks: {name: string, time_ms: number, instances: {name: string, restorable?: boolean}[]}[]}>} */
const points = new Question("marks", 60_000);

/**
 * The daemon updates its ranges every few minutes, so the current range is extended to the last archived file.
 * @param {Backup} backup @param {number} nowMs
 */
function recoverable({ ranges, base_ms, shipped_ms, lag_ms }, nowMs) {
    // While archiving lags, the file that was archived last is older than the time of its transfer.
    const archived = Math.min(shipped_ms ?? 0, nowMs - (lag_ms ?? 0));
    return (ranges ?? []).map(({ from_ms, to_ms }, n, all) => {
        const current = n === all.length - 1 && base_ms && from_ms <= base_ms && base_ms <= to_ms;
        // Times are shown in whole seconds, and a time before the range cannot be restored.
        const from = Math.ceil(from_ms / 1000) * 1000;
        return { from, to: Math.max(from, to_ms, current ? archived : 0) };
    });
}

/** @param {Backup} backup @param {number} keepMs @param {number} nowMs */
function range(backup, keepMs, nowMs) {
    const list = h("code", null, "holdfast backup --list"), ranges = recoverable(backup, nowMs);
    if (backup.way === "commands")
        return note("none", "The recoverable time range depends on your backup tool.");
    if (backup.bases === 0)
        return note("warn", "There is no base backup yet.");
    if (!ranges.length || backup.damaged?.length)
        return note("none", "The recoverable time range is unknown. To check the backup directory, run ", list, ".");
    const start = Math.min(nowMs - keepMs, ...ranges.map(one => one.from));
    const whole = Math.max(nowMs, ...ranges.map(one => one.to)) - start;
    return h("div.range", null,
        ranges.map(({ from, to }) => h("p", null, "Recoverable from ", h("b", null, moment(from)), " to ",
            h("b", null, moment(to)), ` ${Intl.DateTimeFormat().resolvedOptions().timeZone} (${ago(to, nowMs)})`)),
        h("div.lane", null, ranges.map(({ from, to }) => h("span.bar",
            { vars: { from: `${100 * (from - start) / whole}%`, share: `${100 * (to - from) / whole}%` } }))),
        h("div.head.quiet", null, h("span", null, ago(start, nowMs)), h("span", null, "now")),
        h("p.quiet", null, list, " shows all ranges with their exact times."));
}

/** @param {Backup} backup @param {Shipping} shipping @param {number} nowMs */
function backupCard(backup, { keep_ms, folder, encrypted, remote }, nowMs) {
    const { name, verified_ms, damaged, fault, base_fault, base_ms, bases, tested_ms, tested_newest, corrupt } = backup;
    const bytes = (/** @type {number?} */ value) => typeof value === "number" ? size(value) : "unknown";
    return card(name, [damaged?.length || corrupt ? badge("bad", "Verification failed")
        : tested_newest ? badge("good", "Restore tested")
            : !verified_ms || !bases ? badge("none", "Not verified")
                : remote ? badge("none", "Listed only") : badge("good", "Verified"), backupButton(name)],
    range(backup, keep_ms ?? 0, nowMs),
    fault && note("warn", `Archiving is failing: ${fault}`),
    base_fault && note("warn", `The base backup or cleanup failed: ${base_fault}`),
    corrupt && note("bad", `The database and its newest base backup have corrupt pages in ${corrupt}.`),
    backup.progress && note("none", `A base backup is running: ${backup.progress}`),
    damaged?.map(({ file, problem }) => note("bad", h("code", null, file), ` ${problem}`)),
    facts({ "Last verification": verified_ms && bases ? ago(verified_ms, nowMs) : "unknown",
        "Last restore test": tested_ms ? `${ago(tested_ms, nowMs)}${tested_newest ? "" : ", of an earlier backup"}`
            : tested_ms === 0 ? "never" : "unknown",
        "Last base backup": base_ms ? ago(base_ms, nowMs) : "unknown", "Base backups": bases ?? "unknown",
        "Not yet archived": bytes(backup.waiting_bytes), "Space used": bytes(backup.used_bytes),
        "Space free": bytes(backup.free_bytes),
        ...backup.way === "folder" && { Repository: folder ?? "unknown",
            Encryption: encrypted === undefined ? "unknown" : encrypted ? "on" : "off" } }));
}

/** @param {Shipping} shipping */
function restoreTest({ drill }) {
    if (!drill?.time_ms)
        return quiet(drill ? "The scheduled restore test has not run yet." : "No restore test is scheduled.");
    return note(drill.fault ? "bad" : "good", `The restore test at ${moment(drill.time_ms)} `,
        drill.fault ? `failed: ${drill.fault}` : `passed in ${duration(drill.took_ms ?? 0)}.`);
}

/** @param {Shipping} shipping */
function restorePoints(shipping) {
    const answer = points.get({ count: POINTS }, String(shipping.mark?.time_ms)), marks = answer.data?.marks;
    return card("Latest restore points", null, restoreTest(shipping),
        !marks || answer.failure ? awaited(answer, true) : !marks.length ? quiet("There are no restore points.")
            : dataTable("Restore points", ["Time", "Name", "Instances"],
                [...marks].sort((a, b) => b.time_ms - a.time_ms).map(({ time_ms, name, instances }) => {
                    const lost = instances.filter(one => one.restorable === false).map(one => one.name);
                    return [moment(time_ms), name, [listed(instances.map(one => one.name)),
                        lost.length > 0 && h("p.stuck", null, `Not restorable: ${listed(lost)}`)]];
                })));
}

/** @param {Status} status */
export function backups({ shipping, instances, time_ms }) {
    if (!isSure())
        return awaited({ failure: null }, false);
    const advice = ["To enable backups, set ", h("code", null, "backup: true"), " for an instance and ",
        h("code", null, "backup.repository"), " in the configuration."];
    if (!shipping)
        return note("none", "Holdfast does not back up any instance. ", advice);
    const covered = new Set(shipping.instances.map(one => one.name));
    const without = instances.filter(one => /^(postgresql|mariadb|mysql)$/.test(one.engine)
        && !covered.has(one.copy?.source ?? one.name)).map(one => one.name);
    const found = shipping.instances.filter(one => matches(view.search, [one.name]));
    return [without.length > 0 && note("none", `Holdfast does not back up ${listed(without)}. `, advice),
        (covered.size >= 10 || view.search)
            && searchField("Search instances", view.search, search => change(view, { search })),
        found.slice(0, view.most).map(one => backupCard(one, shipping, time_ms)), more(view, found.length),
        restorePoints(shipping)];
}
