// Every action goes through this dialog: first what it would do to clients and to the verdict, then the command.

import { draw, h, valueOf } from "../lib/dom.js";
import { Failure, failureOf, within } from "../link/link.js";
import { refresh } from "../model/follow.js";
import { Question } from "../model/question.js";
import { change, isSure, may, redraw, state } from "../model/state.js";
import { fewOf, sayLosses } from "../model/verdict.js";
import { advice, button, choice, icon, note, quiet, refusal, scroller } from "./bits.js";

/** @import { Preview, Role, Verdict } from "../model/documents.js" */

/**
 * @typedef {object} Action
 * @property {string} title
 * @property {string} word on the button
 * @property {string} verb
 * @property {Record<string, unknown>} fields
 * @property {Role} role that it takes
 * @property {string[][]} [nodes] to choose `fields.node` from: name, text
 * @property {(fields: Action["fields"]) => import("../lib/dom.js").Content} [shows] below what it would do
 * @property {string} [effect] describes a command that has no dry run
 * @property {boolean} [discards] it discards data; if its dry run reports a loss, the user must type that text
 * @property {string} [continuesAt] the route that shows its progress; the dialog does not wait for the result
 * @property {() => void} [done]
 * @property {(failure: Failure) => Failure} [explain] a refusal in the words of the screen
 *
 * @typedef {{title: string, text: string, word: string, yes: () => unknown}} Query
 */

const COMMAND_MS = 900_000;
/** A preview also depends on facts outside state.shape, such as paused replay, so it expires like the status. */
const PREVIEW_MS = 3000;
const UNFOLLOWED = /^(apply|patch|maintenance)/;
const LISTED_MOST = 200;
const dialog = /** @type {HTMLDialogElement} */ (document.getElementById("action"));

class Deed {
    /** @type {Question<Preview>} */
    preview;
    override = false;
    typed = "";
    /** @type {"asks" | "runs" | "done" | "failed"} */
    stage = "asks";
    /** Counts how often the cluster turned out to have changed after the preview. */
    round = 0;
    outcome = "";
    /** @type {Failure?} */
    failure = null;

    /** @param {Action} action */
    constructor(action) {
        this.action = action;
        this.preview = new Question(action.verb, PREVIEW_MS);
    }
}

/** @type {Deed?} */
let deed = null;
/** @type {Query?} */
let query = null;

/** @param {Action} action */
export function openAction(action) {
    deed = new Deed(action);
    redraw();
}

/** Before something is lost that only this page has. @param {Query} asked */
export function askFirst(asked) {
    query = asked;
    redraw();
}

export function closeAction() {
    deed = query = null;
    redraw();
}

dialog.addEventListener("close", () => dialog.open || closeAction());

/**
 * What the role does not allow is marked, and says so when it is pressed.
 * @param {string} text @param {string} label in full @param {Role} role @param {() => unknown} click
 */
export function actionButton(text, label, role, click, primary = false) {
    const locked = !may(role);
    return h("button", { type: "button", key: text,
        "aria-label": locked ? `${label}: requires the role ${role}` : label,
        class: locked ? "locked" : primary && "primary", title: locked && `Requires the role ${role}`,
        disabled: !isSure(), on: { click } }, locked && icon("lock"), text);
}

/** "console:19:4:" names a file that nobody has. @param {Action} action @param {string} text */
function byLine({ fields }, text) {
    const name = `${fields.file_name}:`;
    return text.split("\n").map(line => !line.startsWith(name) ? line : line.slice(name.length)
        .replace(/^(\d+):(\d+):/, "line $1, column $2:").replace(/^(\d+):/, "line $1:").trimStart()).join("\n");
}

/** @param {Action} action @param {Failure} failure */
function refused(action, failure) {
    const plain = new Failure({ ...failure, text: byLine(action, failure.message) });
    return refusal(action.explain?.(plain) ?? plain);
}

/** Sent once, and never again through another node. @param {Deed} now @param {Preview} seen */
async function carryOut(now, { admission, lose }) {
    const { verb, fields, done, continuesAt } = now.action;
    const leave = { ...admission?.checked && admission.effect !== "none" && { yes: true },
        ...now.override && { override_survive: true }, ...lose && { lose },
        ...!continuesAt && !UNFOLLOWED.test(verb) && { follow: true } };
    change(now, { stage: "runs" });
    try {
        const data = await state.link?.ask(verb, { ...fields, ...leave }, within(COMMAND_MS, state.signal));
        done?.();
        if (continuesAt && deed === now) {
            closeAction();
            location.hash = `#/${continuesAt}`;
        }
        const outcome = [data?.text ?? "The change is active.", data?.notes].filter(Boolean).join("\n");
        change(now, { stage: "done", outcome: byLine(now.action, outcome) });
    } catch (error) {
        const failure = failureOf(error);
        if (/^(makes-worse|breaks-rule|not-accepted)$/.test(failure.code))
            change(now, { stage: "asks", override: false, typed: "", round: now.round + 1 });
        else
            change(now, { stage: "failed", failure });
    }
    refresh();
}

/** @param {string} label @param {string[]} lines */
function list(label, lines) {
    const items = h("ul.plain", null, fewOf(lines, LISTED_MOST).map(line => h("li", null, line)));
    return lines.length > 8 ? scroller(label, items) : items;
}

/** @param {string} when @param {Verdict?} [verdict] */
function verdictAt(when, verdict) {
    const tone = verdict?.holds ? "good" : "warn";
    const word = verdict?.holds ? "sufficient" : "insufficient";
    return verdict && h(`div.verdict.${tone}`, null,
        h("b", null, icon(tone), `${when}: ${word}`), h("p", null, verdict.text));
}

/** @param {Preview} preview @param {Action} action */
function foretold({ admission, clients, changes, notes, warnings = [], text, lose, caveats = [] }, action) {
    if (!admission) {
        return [h("p.lines", null, text), caveats.map(one => note("warn", one.text)),
            lose && !action.discards && note("bad", "This could lose committed data. To accept the loss, run ",
                h("code", null, `holdfast ${action.verb} ${action.fields.instance}`), " on a node.")];
    }
    const { checked, before, after, effect, worse = [] } = admission;
    return [
        changes && h("section", { key: "changes" }, h("h3", null, "What changes"),
            changes.length ? list("Changes", changes) : quiet("The file matches the active configuration."),
            warnings.map(({ text, hint }) => note("warn", `${text}. `, advice(hint ?? "")))),
        h("section.clients", { key: "clients" }, h("h3", null, "What clients will notice"),
            clients.length ? list("Clients", clients.map(one => `${one.text}.`))
                : h("p", null, "Nothing: no instance stops, starts or moves."),
            notes && note("warn", h("p.lines", null, byLine(action, notes)))),
        h("section", { key: "verdict" }, h("h3", null, "Failure tolerance"),
            checked ? h("div.verdicts", null, verdictAt("Now", before), verdictAt("Afterwards", after))
                : note("warn", "The effect could not be determined."),
            worse.length > 0 && note(effect === "breaks-rule" ? "bad" : "warn",
                h("b", null, "This reduces the cluster's failure tolerance",
                    effect === "breaks-rule" && ", and policy.survive forbids it"),
                list("What gets worse", sayLosses(worse)),
                fewOf([...new Set(worse.flatMap(loss => loss.quorum ? loss.left_out.map(one => one.text) : []))])
                    .map(quiet))),
    ];
}

/** @param {Deed} now */
function asking(now) {
    const { action, preview } = now, cancel = button("Cancel", closeAction), you = state.status?.you;
    if (!may(action.role))
        return [h("div.body", null, note("none", `This requires the role ${action.role}. `, h("bdi", null, you?.name),
            ` has the role ${you?.role}. Root assigns roles in /etc/holdfast/roles.`)), h("footer", null, cancel)];
    const { data, fresh, failure } = action.effect
        ? { data: /** @type {Preview} */ ({ text: action.effect }), fresh: true, failure: null }
        : preview.get({ ...action.fields, dry_run: true }, `${now.round} ${state.shape}`);
    const seen = isSure() && fresh ? data : null, effect = seen?.admission?.effect;
    const harms = effect === "worse" || effect === "breaks-rule";
    const loss = action.discards && !failure && data?.lose, accepted = !seen?.lose || loss === now.typed.trim();
    const ready = seen && accepted && seen.changes?.length !== 0 && (effect !== "breaks-rule" || now.override);
    const take = (/** @type {string} */ node) => change(action, { fields: { ...action.fields, node } });
    return [
        h("div.body", { tabindex: 0, role: "group", "aria-label": "Expected effect" },
            action.nodes && choice("To", String(action.fields.node), action.nodes, take),
            now.round > 0 && note("warn", "Nothing was done because the cluster changed. Review the new effect."),
            h("div.foretold", { "aria-live": "polite" },
                !isSure() ? note("bad", "No node can accept commands.") : failure ? refused(action, failure)
                    : seen ? foretold(seen, action) : quiet("Calculating the effect…")),
            action.shows?.(action.fields),
            loss && h("label.confirm", { key: "loss" }, h("span", null, "To confirm, type ", h("code", null, loss)),
                h("input", { type: "text", value: now.typed, autocomplete: "off", spellcheck: "false",
                    on: { input: event => change(now, { typed: valueOf(event) }) } })),
            effect === "breaks-rule" && h("label.check", null,
                h("input", { type: "checkbox", checked: now.override,
                    on: { change: () => change(now, { override: !now.override }) } }),
                "Override policy.survive; this is logged")),
        h("footer", null, cancel, button(harms ? `${action.word} anyway` : action.word,
            () => seen && carryOut(now, seen),
            { key: "go", class: harms || action.discards ? "danger" : "primary", disabled: !ready })),
    ];
}

/** @param {Deed} now */
function afterwards({ action, stage, outcome, failure }) {
    const unknown = new Failure({ code: "no-answer", text: "The connection closed before a response arrived.",
        hint: "The command may still have run. Check Overview and History before you repeat it." });
    return [h("div.body", { role: "status" },
        stage === "runs" ? note("busy", "In progress. The operation continues if you close this dialog.")
            : failure ? refused(action, /^(no-answer|no-daemon|timed-out)$/.test(failure.code) ? unknown : failure)
                : note("good", h("b", null, "Done"), h("p.lines", null, outcome))),
    h("footer", null, button("Close", closeAction, { class: stage !== "runs" && "primary" }))];
}

/** @param {Query} asked */
function querying({ text, word, yes }) {
    const agree = () => {
        closeAction();
        yes();
    };
    return [h("div.body", null, h("p", null, text)),
        h("footer", null, button("Cancel", closeAction), button(word, agree, { class: "danger" }))];
}

export function paintAction() {
    if (!(deed || query) || !state.status) {
        deed = query = null;
        dialog.close();
        draw(dialog);
        return;
    }
    dialog.classList.toggle("wide", deed?.action.verb === "apply");
    draw(dialog, h("h2", { id: "action-title" }, (query ?? deed?.action)?.title),
        query ? querying(query) : deed && (deed.stage === "asks" ? asking(deed) : afterwards(deed)));
    if (!dialog.open)
        dialog.showModal();
    if (!dialog.contains(document.activeElement) || document.activeElement?.matches(":disabled"))
        /** @type {HTMLElement?} */ (dialog.querySelector("footer button"))?.focus();
}
