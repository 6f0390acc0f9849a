// Load: resource usage and replication lag over time. Each node stores only what it measured itself.

import { h } from "../lib/dom.js";
import { duration, listed, size } from "../lib/words.js";
import { within } from "../link/link.js";
import { archive } from "../model/archive.js";
import { Question } from "../model/question.js";
import { replicationGroups } from "../model/replication.js";
import { change, isLive, state } from "../model/state.js";
import { awaited, choice, note, quiet } from "../parts/bits.js";
import { chart } from "../parts/chart.js";

/** @import { Instance, Status } from "../model/documents.js" */
/** @import { Link } from "../link/link.js" */
/** @typedef {{start_ms: number} & Record<string, {p95: number, max: number} | undefined>} Row */
/** @typedef {{name: string, node: string}} Source */

const ANSWER_MS = 12_000;
const MIB = 1 << 20;
/** @type {Record<string, {per: string, count: number, step: number}>} */
const PERIODS = {
    "2 hours": { per: "minute", count: 120, step: 60_000 },
    "24 hours": { per: "hour", count: 24, step: 3_600_000 },
    "7 days": { per: "hour", count: 168, step: 3_600_000 },
    "30 days": { per: "day", count: 30, step: 86_400_000 },
};
/** @type {{title: string, key: string, least: number, format: (value: number) => string, lag?: boolean}[]} */
const CHARTS = [
    { title: "Replication lag", key: "lag_ms", least: 3750, format: duration, lag: true },
    { title: "Replication backlog", key: "lag_bytes", least: MIB, format: size, lag: true },
    { title: "CPU", key: "cpu_milli", least: 500, format: value => `${(value / 1000).toFixed(2)}\u00a0cores` },
    { title: "Memory", key: "memory_bytes", least: MIB, format: size },
    { title: "Disk I/O", key: "io_per_s", least: 10, format: value => `${value}\u00a0IOPS` },
    { title: "Network", key: "network_bytes_s", least: 2048, format: value => `${size(value)}/s` },
];

const view = { period: "2 hours" };

/** `rows` is null if the node did not answer.
 * @param {Link} current @param {AbortSignal} signal @param {{sources: Source[], per: string, count: number}} fields */
function measurements(current, signal, { sources, per, count }) {
    const links = [current, ...state.way?.links() ?? []];
    return Promise.all(sources.map(async ({ name, node }) => {
        const data = await links.find(link => link.name === node)
            ?.ask("demand", { instance: name, per, count }, within(ANSWER_MS, signal)).catch(() => null);
        return { name, node, rows: /** @type {Row[]?} */ (data ? data.instances[0]?.rows ?? [] : null) };
    }));
}

/** @type {Question<Awaited<ReturnType<measurements>>>} */
const measured = new Question(measurements, 20_000);

/** The nodes that run or ran the instance. @param {Instance} instance @param {Status} status @returns {Source[]} */
function sourcesOf({ name, owner, last_owner, members }, { nodes }) {
    const moves = archive.get().data?.records.filter(one => one.kind === "assign" && one.instance === name) ?? [];
    const used = new Set(members?.map(one => one.node)
        ?? [owner, last_owner, ...moves.flatMap(one => [one.node, one.from])]);
    return nodes.filter(node => used.has(node.name)).map(node => ({ name, node: node.name }));
}

/** @param {Status} status */
export function load(status) {
    const groups = replicationGroups(status.instances), name = state.route[1];
    const group = name ? groups.find(all => all.some(one => one.name === name)) : groups[0];
    if (!group)
        return note("none", name ? `There is no instance ${name}.` : "There is no instance yet.");
    const { per, count, step } = PERIODS[view.period], [primary] = group;
    const axis = { from: status.time_ms - count * step, to: status.time_ms, step };
    const answer = measured.get({ sources: group.flatMap(one => sourcesOf(one, status)), per, count },
        JSON.stringify(state.peers));
    const missing = [...new Set(answer.data?.filter(one => !one.rows).map(one => one.node))];
    /** @param {string} key @param {"p95" | "max"} statistic @returns {import("../parts/chart.js").Series[]} */
    const series = (key, statistic) => (answer.data ?? []).map(({ name, node, rows }) => ({ name: `${name} on ${node}`,
        points: (rows ?? []).filter(row => row[key] && row.start_ms >= axis.from && row.start_ms <= axis.to)
            .map(row => [row.start_ms, row[key]?.[statistic] ?? 0]) }));
    return [h("div.tools.filters", null,
        choice("Instance", primary.name, groups.map(([one]) => one.name), one => location.hash = `#/load/${one}`),
        choice("Period", view.period, Object.keys(PERIODS), period => change(view, { period })),
        quiet(`One point per ${per}: the maximum for lag, the 95th percentile for load.`)),
    missing.length > 0 && note("warn", `Could not get the measurements of ${listed(missing)}. `,
        "Each node's own console shows its measurements."),
    !answer.data ? awaited(answer, isLive()) : h("div.columns", null,
        CHARTS.filter(one => !one.lag || primary.copy || primary.members).map(({ title, key, least, format, lag }) =>
            chart(title, series(key, lag ? "max" : "p95"), axis, format, least)))];
}
