// A line chart over time. A missing measurement leaves a gap in the line.

import { h } from "../lib/dom.js";
import { moment } from "../lib/words.js";
import { card, quiet } from "./bits.js";

/** @typedef {{name: string, points: [ms: number, value: number][]}} Series */

const COLOURS = 6;

/**
 * @param {string} title @param {Series[]} all @param {{from: number, to: number, step: number}} axis
 * @param {(value: number) => string} format @param {number} least the smallest top of the value axis
 */
export function chart(title, all, { from, to, step }, format, least) {
    const series = all.map((one, n) => ({ ...one, colour: `series-${n % COLOURS}`,
        peak: Math.max(...one.points.map(([, value]) => value)) })).filter(one => one.points.length);
    if (!series.length)
        return card(title, null, quiet("No measurements in this period."));
    const top = least * 2 ** Math.ceil(Math.log2(Math.max(least, ...series.map(one => one.peak)) / least));
    const at = (/** @type {number[]} */ [ms, value]) =>
        `${(100 * (ms - from) / (to - from)).toFixed(2)} ${(100 - 100 * value / top).toFixed(2)}`;
    const minute = (/** @type {number} */ ms) => moment(ms).slice(5, -3);
    const lines = series.map(({ name, points, colour }) => h(`g.${colour}`, { key: name },
        h("path.trace", { d: points.map((point, n) => `${n && point[0] - points[n - 1][0] <= step ? "L" : "M"}`
            + at(point)).join("") }),
        points.map(point => h("path.dot", { d: `M${at(point)}h0` },
            h("title", null, `${name}, ${minute(point[0])}: ${format(point[1])}`)))));
    return card(title, null, h("div.chart", null,
        h("div.values", null, [format(top), format(top / 2), "0"].map(text => h("span", null, text))),
        h("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none", role: "img", "aria-label": `${title} chart` },
            h("path.rules", { d: "M0 0h100M0 50h100M0 100h100" }), lines),
        h("div.head", null, [from, to].map(ms => h("span", null, minute(ms))))),
    h("ul.keys", null, series.map(one => h(`li.${one.colour}`, null, `${one.name}, peak ${format(one.peak)}`))));
}
