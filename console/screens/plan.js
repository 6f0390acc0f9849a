// Plan: what every loss of one node, of two and of a site would do, and what a move would change.

import { h } from "../lib/dom.js";
import { count, duration, listed } from "../lib/words.js";
import { Question } from "../model/question.js";
import { change, isSure } from "../model/state.js";
import { allLosses, sayLoss, toneOfLoss } from "../model/verdict.js";
import { awaited, badge, button, card, choice, icon, meter, note, quiet, scroller, whyLink } from "../parts/bits.js";
import { board } from "../parts/board.js";

/** @import { Loss, Plan, Status } from "../model/documents.js" */

const WORDS_UP_TO = 6, ICONS_UP_TO = 16;    // nodes
const RESOURCES = new Map([["cpu", "CPU"], ["memory", "Memory"], ["network", "Network"], ["iops", "Disk I/O"]]);

/** The loss that is looked at: of these nodes, or of a site. */
const view = { lost: /** @type {string[]} */ ([]), site: "" };
/** @type {Question<Plan>} */
const oneLoss = new Question("plan", 300_000);

/** @param {string[]} lost */
function keyOf(lost) {
    return [...new Set(lost)].filter(Boolean).sort().join(" ");
}

/** @param {string[]} lost */
function look(lost) {
    change(view, { lost: [...new Set(lost)].filter(Boolean), site: "" });
}

/** @param {Loss} loss */
function wordOf(loss) {
    return !loss.quorum ? "no quorum" : loss.left_out.length ? `${loss.left_out.length} unplaced`
        : loss.slowly ? "overloaded" : "tolerated";
}

/** @param {Plan} plan @param {boolean} fresh */
function verdict({ verdict, heal, votes, votes_needed }, fresh) {
    const tone = !fresh ? "none" : verdict.holds ? "good" : "warn";
    const unknown = [verdict.unknown_demands > 0 && `the demand of ${count(verdict.unknown_demands, "instance")}`,
        verdict.unknown_capacities > 0 && `part of the capacity of ${count(verdict.unknown_capacities, "node")}`];
    const tally = (/** @type {string} */ name, /** @type {Plan["verdict"]["node"]} */ { losses, carried }) =>
        losses > 0 && h("div", null, h("dt", null, name), h("dd", null, `${carried} of ${losses}`));
    return h(`section.headline.${tone}`, { "aria-label": "Failure tolerance" }, icon(tone),
        h("div.words", null, h("h2", null, !fresh ? "The cluster has changed; recalculating"
            : `Failure tolerance is ${verdict.holds ? "sufficient" : "insufficient"}`),
        h("p.sentence", null, verdict.text, "."),
        heal?.changes.map(one => h("p", null,
            h("b", null, heal.goal === "pair" ? "To tolerate two failures: " : "What would help: "), one.text, ".")),
        h("p.last", null, `Quorum requires ${votes_needed} of ${count(votes, "vote")}.`, unknown.some(Boolean)
            && ` Unknown and assumed to fit: ${unknown.filter(Boolean).join(", ")}.`)),
        h("dl.facts", null, tally("Single failures tolerated", verdict.node), tally("Pairs", verdict.pair),
            tally("Sites", verdict.site)));
}

/** The arrows go through the table, which is one stop of the tab key. @param {KeyboardEvent} event
 * @param {string[]} names @param {number} row @param {number} column */
function steer(event, names, row, column) {
    const step = { ArrowUp: [-1, 0], ArrowDown: [1, 0], ArrowLeft: [0, -1], ArrowRight: [0, 1] }[event.key];
    const [r, c] = [row + (step?.[0] ?? 0), column + (step?.[1] ?? 0)];
    if (!step)
        return;
    event.preventDefault();
    if (r >= names.length || c < 0 || c > r)
        return;
    look([names[c], names[r]]);
    /** @type {HTMLElement} */ (event.target).closest("tbody")?.rows[r].querySelectorAll("button")[c].focus();
}

/** A node with itself is its loss alone. @param {string[]} names @param {Map<string, Loss>} losses
 * @param {Loss} chosen */
function matrix(names, losses, chosen) {
    const size = names.length <= WORDS_UP_TO ? "worded" : names.length <= ICONS_UP_TO ? "small" : "tiny";
    const stop = chosen.kind === "site" ? losses.get(names[0]) : chosen;
    const cell = (/** @type {number} */ row, /** @type {number} */ column) => {
        const loss = losses.get(keyOf([names[row], names[column]]));
        if (!loss)
            return h("td");
        const label = `${listed(loss.lost)}: ${wordOf(loss)}`;
        return h("td", null, h(`button.${toneOfLoss(loss)}`, {
            type: "button", "aria-label": label, title: label, class: row === column && "single",
            "aria-pressed": String(loss === chosen), tabindex: loss === stop ? 0 : -1,
            on: { click: () => look(loss.lost), keydown: event => steer(event, names, row, column) },
        }, size !== "tiny" && icon(toneOfLoss(loss)), size === "worded" && h("span", null, wordOf(loss))));
    };
    return h("div.across", null, h(`table.losses.${size}`, null,
        h("tbody", null, names.map((name, row) => h("tr", { key: name }, h("th", { scope: "row" }, name),
            names.slice(0, row + 1).map((_, column) => cell(row, column))))),
        h("tfoot", null, h("tr", null, h("td"), names.map(name => h("th", { scope: "col" }, h("span", null, name)))))));
}

/** @param {Loss} loss */
function fullness({ utilisation = {} }) {
    const rows = Object.entries(utilisation).map(([node, use]) => ({ node, use: Object.entries(use).flatMap(
        ([name, percent]) => percent === null ? [] : [{ name: RESOURCES.get(name) ?? name, percent }]) }));
    const top = (/** @type {typeof rows[0]} */ row) => Math.max(0, ...row.use.map(one => one.percent));
    const used = new Set(rows.flatMap(row => row.use.filter(one => one.percent).map(one => one.name)));
    return used.size > 0 && [h("h3", null, rows.length > 6 ? "Highest resulting load" : "Resulting node load"),
        h("ul.reasons", null, rows.sort((a, b) => top(b) - top(a)).slice(0, 6).map(({ node, use }) =>
            h("li", null, h("b", null, node), h("div.meters", null,
                use.filter(one => used.has(one.name)).map(({ name, percent }) => meter(name, percent))))))];
}

/** @param {Loss} brief @param {string[]} names */
function detail(brief, names) {
    const whole = brief.kind !== "site" && brief.quorum && isSure() ? oneLoss.get({ lost: brief.lost }) : null;
    const loss = whole?.fresh && whole.data?.losses[0] || brief, [first, second = ""] = brief.lost;
    const rows = [...loss.left_out.map(({ instance, text }) => [whyLink(instance), h("span.stuck", null, text)]),
        ...(loss.moves ?? []).map(({ instance, from, to }) =>
            [whyLink(instance), h("span.goes", null, from, icon("arrow"), h("span.unseen", null, "to"), to)])];
    const list = h("ul.reasons", null, rows.map(([name, what]) => h("li", null, h("b", null, name), what)));
    const others = [["", "no other"], ...names.filter(name => name !== first)];
    const pickers = [choice("Failed node", first, names, name => look([name, second])),
        choice("and", second, others, name => look([first, name]))];
    const wait = brief.quorum && loss.recovery_ms && ` The estimated outage is up to ${duration(loss.recovery_ms)}.`;
    return card("Expected effect", brief.kind !== "site" && pickers,
        h("div", { "aria-live": "polite" }, note(toneOfLoss(brief), h("b", null, sayLoss(brief)), wait || null)),
        whole?.failure && awaited(whole, true),
        brief.quorum && [rows.length > 10 ? scroller("Instances", list) : rows.length ? list
            : loss.moves && quiet("Nothing has to move."), fullness(loss)]);
}

/** @param {Plan} plan @param {boolean} fresh */
function losses(plan, fresh) {
    const all = plan.losses.filter(loss => loss.kind === "node" || loss.kind === "pair");
    const byNodes = new Map(all.map(loss => [keyOf(loss.lost), loss]));
    const names = plan.nodes.map(node => node.name).filter(name => byNodes.has(name));
    const sites = plan.losses.filter(loss => loss.kind === "site");
    const chosen = sites.find(loss => loss.name === view.site) ?? byNodes.get(keyOf(view.lost))
        ?? all.find(loss => loss.kind === "node" && toneOfLoss(loss) !== "good") ?? all[0];
    return chosen && h("div.columns", { class: !fresh && "stale" },
        card("Failure scenarios", null, quiet("Each cell shows two nodes failing together. The last cell of a row "
            + "shows that node failing alone."), matrix(names, byNodes, chosen),
        names.length > WORDS_UP_TO && h("p.tools", null, badge("good", "tolerated"),
            badge("warn", "instances unplaced or nodes overloaded"), badge("bad", "no quorum")),
        sites.length > 0 && h("p.tools.sites", null, sites.map(loss => button(`${loss.name}: ${wordOf(loss)}`,
            () => change(view, { site: loss.name }),
            { class: toneOfLoss(loss), "aria-pressed": String(loss === chosen) })))),
        detail(chosen, names));
}

/** @param {Status} status */
export function plan(status) {
    const answer = allLosses(), { data, fresh, failure } = answer;
    return [h("div.stack", { key: "losses" },
        data && !failure ? [verdict(data, fresh), losses(data, fresh)] : awaited(answer, isSure())), board(status)];
}
