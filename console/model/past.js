// What history and the versions of the configuration mean together.

import { Question } from "./question.js";
import { state } from "./state.js";

/** @import { Entry, Version, Versions } from "./documents.js" */
/** @typedef {{start: Entry?, end: Entry, offlineMs: number}} Takeover offlineMs: when people had it stopped, or 0 */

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
    for (const record of records.filter(one => !one.replica)) {
        const { instance, kind } = record;
        if (kind === "assign" || kind === "restart" || record.promotion) {
            if (!record.member || record.promotion || !starts.get(instance)?.promotion)
                starts.set(instance, record);
        } else if (kind === "wanted" && record.reason?.code === "requested-offline" && !record.member
            && !offline.has(instance)) {
            offline.set(instance, record.time_ms);
        } else if (record.outage_ms !== undefined) {
            takeovers.unshift({ start: starts.get(instance) ?? null, end: record,
                offlineMs: offline.get(instance) ?? 0 });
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
