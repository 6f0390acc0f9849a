// Derives outages and availability from the history. Time that the history does not account for is neither up nor down.

/** @import { Entry, Instance, Reason } from "./documents.js" */
/**
 * @typedef {{from: number, to: number}} Span
 * @typedef {Span & {planned: boolean, cause: Reason?, ongoing: boolean, exact: boolean}} Outage
 *     Unless `exact`, the span is only the part of the outage that is certain.
 */

export const DAY_MS = 86_400_000;
export const DAYS = 30;

const INTERRUPTIONS = new Set(["stop", "cleared", "assign", "restart", "phase"]);
/** These failures are recorded an unknown time after they happened. */
const UNDATED = /^(quorum-lost|cold-start|stopped-on-owner|daemon-lost|quorum-forced)$/;
const PLANNED = /^(requested-.*|drained|failback|configured|demoted|patch-tries|patch-home|maintenance-off)$/;
/** Failures of a running instance. */
const FAILURE =
    /-lost$|^(heartbeat-stopped|primary-stalled|engine-(exited|silent|unwell)|exhausted|check-failed|read-only)$/;
/** These are recorded before the failure that caused them. */
const CONSEQUENCE = /^(waits-power|waits-fence|not-fenced|election)$/;

/** Follows the primary role of one database through its history. */
class Timeline {
    /** @type {Span[]} */
    up = [];
    /** @type {Outage[]} */
    outages = [];
    /** @type {number?} */
    upSince = null;
    /** @type {Outage?} */
    open = null;

    /** @param {number} ms @param {Reason?} cause */
    interrupt(ms, cause) {
        const code = cause?.code ?? "";
        this.open ??= { from: ms, to: ms, planned: PLANNED.test(code), cause, ongoing: false,
            exact: !UNDATED.test(code) };
        if (!this.open.cause || (CONSEQUENCE.test(this.open.cause.code) && FAILURE.test(code)))
            this.open.cause = cause;
    }

    /** @param {number} ms */
    close(ms) {
        const { open, upSince } = this;
        if (upSince !== null && (!open || open.exact))
            this.up.push({ from: upSince, to: open?.from ?? ms });
        if (open)
            this.outages.push({ ...open, to: ms });
        this.open = this.upSince = null;
    }

    /** @param {number} onlineMs @param {Entry} record */
    online(onlineMs, { outage_ms = 0, blocked_ms = 0, planned }) {
        const { open, upSince } = this, ms = onlineMs + blocked_ms;
        if (open) {
            open.from = Math.max(upSince ?? 0, Math.min(open.from, ms - outage_ms));
            open.exact = (open.exact && open.planned)
                || (outage_ms > 0 && (open.exact || open.cause?.code === "daemon-lost"));
            open.planned &&= planned !== false || open.cause?.code === "requested-offline";
        }
        this.close(ms);
        this.upSince = ms;
    }
}

/** Whether the instance was running just before this event. @param {Entry} record */
function endsService({ kind, reason }) {
    return kind === "stop" || kind === "restart" || [FAILURE, CONSEQUENCE].some(one => one.test(reason?.code ?? ""));
}

/** @param {Instance} primary @param {Entry[]} records @param {Span} period */
function replay(primary, records, period) {
    const line = new Timeline(), subject = (/** @type {Entry} */ one) => one.member ?? one.instance;
    let serving = records.find(one => one.promotion)?.promotion?.replaces ?? primary.primary
        ?? records.find(one => one.member && (one.outage_ms !== undefined || one.reason?.code === "election"))?.member
        ?? primary.name;
    let ms = 0, seen = false;
    for (const record of records) {
        const code = record.reason?.code ?? "";
        ms = Math.min(period.to, Math.max(ms, record.time_ms));     // the coordinators' clocks can differ
        serving = record.promotion ? subject(record) ?? serving : serving;
        const stepsDown = record.kind === "copy" && /^(election|gives-way|requested-promotion)$/.test(code);
        if (subject(record) !== serving || record.replica
            || !(record.promotion || stepsDown || INTERRUPTIONS.has(record.kind)))
            continue;
        seen ||= /^(first-start|adopted|created)$/.test(code);      // a new instance has no earlier state
        if (!seen && (stepsDown || endsService(record)))
            line.upSince = Math.min(period.from, ms);
        if (record.outage_ms !== undefined)
            line.online(ms, record);
        else if (line.upSince !== null || (!seen && record.generation !== 0 && !record.planned))
            line.interrupt(ms, record.reason);
        seen = true;
    }
    finish(line, primary, seen, period.to);
    return line;
}

/** Accounts for the time since the last event.
 * @param {Timeline} line @param {Instance} primary @param {boolean} seen @param {number} nowMs */
function finish(line, { phase, since_ms, reason, health, generation }, seen, nowMs) {
    if (phase === "online" && (line.open || line.upSince === null)) {
        if (line.open)
            line.close(Math.max(line.open.from, since_ms));
        line.upSince = since_ms ? Math.max(since_ms, line.outages.at(-1)?.to ?? 0) : null;
    }
    if (phase !== "online" && (line.upSince !== null || (!seen && generation > 0)))
        line.interrupt(Math.max(since_ms || nowMs, line.upSince ?? 0), reason);
    if (phase === "online" && health?.severity === "critical")     // for example, commits are blocked
        line.open = { from: nowMs, to: nowMs, planned: false, ongoing: true, exact: false,
            cause: { code: health.code ?? "", text: health.text ?? "the instance is not accepting writes" } };
    if (line.open)
        line.open.ongoing = true;
    line.close(nowMs);
}

/** The time that the spans share with the period. @param {Span[]} spans @param {Span} period */
export function overlap(spans, { from, to }) {
    return spans.reduce((sum, one) => sum + Math.max(0, Math.min(one.to, to) - Math.max(one.from, from)), 0);
}

/** The periods in maintenance mode, when Holdfast does not record whether the server is running.
 * @param {Entry[]} records @param {boolean} activeNow @param {Span} period */
function maintenanceSpans(records, activeNow, period) {
    /** @type {Span[]} */
    const spans = [];
    for (const { reason, time_ms } of records.filter(one => one.kind === "maintenance")) {
        const last = spans.at(-1), on = reason?.code === "maintenance-on";
        if (!last || (on && last.to < period.to))
            spans.push(on ? { from: time_ms, to: period.to } : { from: period.from, to: time_ms });
        else if (!on)
            last.to = Math.min(last.to, time_ms);
    }
    return activeNow && !spans.some(one => one.to >= period.to) ? [period] : spans;
}

/**
 * @param {Instance} primary @param {Entry[]} records of the primary, its replicas and the cluster, oldest first
 * @param {Span} period ends now, and the history has every event in it
 */
export function availabilityOf(primary, records, period) {
    const line = replay(primary, records, period);
    const clip = (/** @type {Span} */ one) => ({ from: Math.max(one.from, period.from), to: one.to });
    const outages = line.outages.filter(one => one.to >= period.from).map(one => ({ ...one, ...clip(one) }));
    let up = line.up.map(clip);
    for (const cut of maintenanceSpans(records, Boolean(primary.maintenance), period))
        up = up.flatMap(({ from, to }) => [{ from, to: Math.min(to, cut.from) }, { from: Math.max(from, cut.to), to }])
            .filter(one => one.to > one.from);
    return { up, outages, upMs: overlap(up, period), downMs: overlap(outages, period),
        plannedMs: overlap(outages.filter(one => one.planned), period) };
}

/** Rounds down, so that an outage never shows as 100 %. @param {number} upMs @param {number} downMs */
export function percentage(upMs, downMs) {
    return `${downMs ? (Math.floor(100_000 * upMs / (upMs + downMs)) / 1000).toFixed(3) : 100}\u00a0%`;
}
