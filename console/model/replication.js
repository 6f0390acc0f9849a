// Groups instances by the primary that they replicate.

/** @import { Instance, Lag } from "./documents.js" */

/** Each group starts with its current primary. @param {Instance[]} instances */
export function replicationGroups(instances) {
    const byName = new Map(instances.map(one => [one.name, one]));
    /** @type {Map<Instance, Instance[]>} */
    const groups = new Map();
    for (const one of instances) {
        const primary = byName.get(one.copy?.leader ?? "") ?? one, group = groups.get(primary) ?? [primary];
        groups.set(primary, one === primary ? group : [...group, one]);
    }
    return [...groups.values()];
}

/** The larger of the receive lag and the apply lag; null if unknown. @param {Lag?} [lag] */
export function totalLag(lag) {
    /** @param {number?} [received] @param {number?} [applied] */
    const larger = (received, applied) => applied ? Math.max(received ?? 0, applied) : received ?? null;
    return { ms: larger(lag?.ms, lag?.apply_ms), bytes: larger(lag?.bytes, lag?.apply_bytes) };
}
