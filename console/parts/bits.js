// Small things that several screens show alike.

import { h, valueOf } from "../lib/dom.js";
import { change } from "../model/state.js";

/**
 * @import { Content } from "../lib/dom.js"
 * @import { Failure } from "../link/link.js"
 * @import { Log, Rejected } from "../model/documents.js"
 * @import { Tone } from "../model/verdict.js"
 */

/** A command in backticks, or after a colon. The quoted names in SQL, such as `db`.`table`, do not match. */
const COMMAND = /(?<=^|[\s(])`([^`\n]+)`(?!\.?[`\w])|(?<=: )(holdfast .*?)(?=\. [A-Z]|\.?$)/m;
const RING = "M12 3a9 9 0 1 0 0 18a9 9 0 0 0 0-18";
const ICONS = {
    good: `${RING}M8 12.3l2.8 2.8l5.2-5.8`,
    warn: "M12 3.8l9.2 16H2.8zM12 10v4.2M12 17v.1",
    bad: "M8.3 3h7.4L21 8.3v7.4L15.7 21H8.3L3 15.7V8.3zM9 9l6 6M15 9l-6 6",
    busy: "M20 12a8 8 0 1 1-2.6-5.9M18 2.5v4h-4",
    none: `${RING}M8.5 12h7`,
    arrow: "M4 12h15M14 7l5 5l-5 5",
    lock: "M6 11h12v9H6zM8.5 11V8a3.5 3.5 0 0 1 7 0v3",
};

/** No state is told by colour alone: each has a shape. @param {keyof typeof ICONS} name */
export function icon(name) {
    return h("svg.icon", { viewBox: "0 0 24 24", "aria-hidden": "true" }, h("path", { d: ICONS[name] }));
}

/** @param {Tone} tone @param {string} text */
export function badge(tone, text) {
    return h(`span.badge.${tone}`, null, icon(tone), text);
}

/** @param {Tone} tone @param {Content[]} content */
export function note(tone, ...content) {
    return h(`div.note.${tone}`, null, icon(tone), h("div", null, ...content));
}

/** @param {string} title @param {Content} tools beside the title @param {Content[]} content */
export function card(title, tools, ...content) {
    return h("section.card", { key: title, "aria-label": title },
        h("header", null, h("h2", null, title), tools && h("div.tools", null, tools)), ...content);
}

/** @param {string} text */
export function quiet(text) {
    return h("p.quiet", null, text);
}

/** A hint with its commands in code type. Every part is a text node. @param {string} hint */
export function advice(hint) {
    return hint.split(COMMAND).map((part, n) => part && (n % 3 ? h("code.command", null, part) : part));
}

/** @param {string} hint */
export function remedy(hint) {
    return h("p.remedy", null, h("b", null, "What to do "), advice(hint));
}

/** @param {number} version of the configuration */
export function versionLink(version, text = `Version ${version}`) {
    return h("a", { href: `#/configuration/${version}` }, text);
}

/** @param {string} text @param {() => unknown} click @param {import("../lib/dom.js").Props} [props] */
export function button(text, click, props) {
    return h("button", { type: "button", key: text, ...props, on: { click } }, text);
}

/** @param {string} name of an instance */
export function whyLink(name, text = name) {
    return h("a", { href: `#/why/${name}` }, text);
}

/**
 * @param {string} label @param {string} value @param {(string | string[])[]} options each a value, or [value, text]
 * @param {(value: string) => void} take
 */
export function choice(label, value, options, take) {
    return h("label.field", { key: label }, h("span", null, label),
        h("select", { value, on: { change: event => take(valueOf(event)) } },
            options.map(one => typeof one === "string" ? [one, one] : one)
                .map(([value, text]) => h("option", { key: value, value }, text))));
}

/** @param {string} label @param {string} value @param {(value: string) => void} take */
export function searchField(label, value, take) {
    return h("input", { type: "search", "aria-label": label, placeholder: label, value, spellcheck: "false",
        on: { input: event => take(valueOf(event)) } });
}

/** Below a list of which `view.most` are shown. @param {{most: number}} view @param {number} all */
export function more(view, all) {
    return all > view.most && h("p.more", null, `${view.most} of ${all.toLocaleString("en")}`,
        button("Show more", () => change(view, { most: view.most * 4 })));
}

/** Something that scrolls, also by the keyboard. @param {string} label @param {Content[]} content */
export function scroller(label, ...content) {
    return h("div.scroller", { tabindex: 0, role: "group", "aria-label": label }, ...content);
}

/** @param {Record<string, Content>} values by label; null leaves one out */
export function facts(values) {
    return h("dl.facts", null, Object.entries(values).map(([label, value]) =>
        value !== null && h("div", { key: label }, h("dt", null, label), h("dd", null, value))));
}

/** @param {string} label @param {string[]} columns @param {Content[][]} rows */
export function dataTable(label, columns, rows) {
    return h("table.data", { "aria-label": label },
        h("thead", null, h("tr", null, columns.map(text => h("th", { scope: "col" }, text)))),
        h("tbody", null, rows.map(cells =>
            h("tr", null, cells.map((cell, n) => h("td", { "data-label": columns[n] }, h("div", null, cell)))))));
}

/** @param {string} label @param {number} percent */
export function meter(label, percent) {
    return h("div.meter", { class: percent > 100 && "over" }, h("span", null, label),
        h("span.track", null, h("span", { vars: { share: `${Math.min(100, percent)}%` } })),
        h("span", null, `${Math.round(percent)}\u00a0%`));
}

/** @param {Rejected[] | undefined} rejected */
export function passedOver(rejected) {
    return rejected?.length ? h("ul.reasons", null, rejected.map(({ node, text, detail }) =>
        h("li", null, h("b", null, node), h("span", null, text, detail && h("pre.said", null, detail))))) : null;
}

/** A driver's own words. @param {{detail?: string?, log?: Log}} of */
export function said({ detail, log }) {
    return [detail && h("pre.said", null, detail),
        log && h("p.quiet", null, `Log on ${log.node}: `, h("code", null, log.path))];
}

/** @param {Failure} failure */
export function refusal(failure) {
    return note("bad", h("p.lines", { class: failure.code === "bad-file" && "code" }, failure.message), said(failure),
        passedOver(failure.rejected), failure.hint && h("p.lines", null, advice(failure.hint)));
}

/** In place of an answer that is not there. @param {{failure: Failure?}} answer @param {boolean} asked */
export function awaited({ failure }, asked) {
    return failure ? refusal(failure) : quiet(asked ? "Loading…" : "No node can provide this information now.");
}

/**
 * For a group that is one stop of the tab key: the arrows go from one of its members to the next.
 * @param {KeyboardEvent} event @param {string} selector of the members
 */
export function stepThrough(event, selector) {
    const all = [.../** @type {HTMLElement} */ (event.currentTarget).querySelectorAll(selector)];
    const at = all.indexOf(/** @type {Element} */ (event.target));
    const to = { ArrowRight: at + 1, ArrowDown: at + 1, ArrowLeft: at - 1, ArrowUp: at - 1, Home: 0,
        End: all.length - 1 }[event.key];
    if (to === undefined || at < 0)
        return;
    event.preventDefault();
    /** @type {HTMLElement | undefined} */ (all[to])?.focus();
}
