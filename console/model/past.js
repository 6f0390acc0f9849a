// What history and the versions of the configuration mean together.

import { Question } from "./question.js";
import { state } from "./state.js";

/** @import { Entry, Reason, Version, Versions } from "./documents.js" */
/** @typedef {{start: Entry?, end: Entry, offlineMs: number, first: boolean}} Takeover
 *     offlineMs: when people had it stopped, or 0; first: the instance is new, so its start ends no outage */

/** @type {Question<Versions>} */
const versions = new Question("versions", Infinity);

export function keptVersions() {
    return versions.get({ count: 50 }, `${state.status?.cluster.config_version} ${state.status?.you?.role}`).data;
}

/** @param {Version} version */
export function isRollback({ source }) {
    return /^version \d+$/.test(source ?? "");
}

/** The newest first. @param {Entry[]} records the oldest first */
export function takeoversOf(records) {
    /** @type {Takeover[]} */
    const takeovers = [];
    /** @type {Map<string?, Entry>} */
    const starts = new Map();
    /** @type {Map<string?, number>} */
    const offline = new Map();
    /** @type {Set<string?>} */
    const added = new Set();
    for (const record of records.filter(one => !one.replica)) {
        const { instance, kind } = record;
        if (isFirstStart(record)) {
            added.add(instance);
            offline.delete(instance);
        }
        if (kind === "assign" || kind === "restart" || record.promotion) {
            if (!record.member || record.promotion || !starts.get(instance)?.promotion)
                starts.set(instance, record);
        } else if (kind === "wanted" && record.reason?.code === "requested-offline" && !record.member
            && !offline.has(instance)) {
            offline.set(instance, record.time_ms);
        } else if (record.outage_ms !== undefined) {
            takeovers.unshift({ start: starts.get(instance) ?? null, end: record,
                offlineMs: offline.get(instance) ?? 0, first: added.delete(instance) });
            offline.delete(instance);
            if (record.member)
                starts.delete(instance);
        }
    }
    return takeovers;
}

/** It went to another node, and nobody had asked for that. @param {Entry} record */
export function isFailover({ kind, planned, from, node, promotion }) {
    return promotion ? !promotion.planned : kind === "assign" && planned === false && Boolean(from) && from !== node;
}

/** The instance was new to the cluster, so the time of its start is no outage. @param {{reason?: Reason?}} start */
export function isFirstStart({ reason }) {
    return /^(first-start|adopted|created)$/.test(reason?.code ?? "");
}

/** The node that a takeover left, and the node that it went to. @param {Entry} start */
export function routeOf({ from, node, promotion }) {
    return promotion ? { from: promotion.from, to: promotion.node } : { from, to: node };
}

/** "failed over from db1 to db2", or the record's own text if the node stayed the same. @param {Entry} start */
export function sayMove(start) {
    const { from, to } = routeOf(start);
    const what = isFailover(start) ? "failed over" : start.promotion ? "switched over" : "moved";
    return from && to && from !== to ? `${what} from ${from} to ${to}` : start.text;
}
