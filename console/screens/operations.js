// Operations: the open and the latest backups, restarts, restores, upgrades and other long operations.

import { h } from "../lib/dom.js";
import { duration, moment } from "../lib/words.js";
import { Question } from "../model/question.js";
import { isLive, isSure, redraw } from "../model/state.js";
import { actionButton, openAction } from "../parts/action.js";
import { awaited, badge, card, note, quiet, said, scroller, whyLink } from "../parts/bits.js";

/** @import { Operation, Status } from "../model/documents.js" */
/** @import { Tone } from "../model/verdict.js" */

const POLL_MS = 1000;
const NOTICES_MOST = 3;
/** @type {Record<string, Tone>} Of an operation and of a step. */
const TONES = { running: "busy", undoing: "warn", done: "good", undone: "warn", failed: "bad", stopped: "warn" };
/** @type {Question<{operations: Operation[]}>} */
const latest = new Question("operations", POLL_MS / 2);
let timer = 0;

/** @param {Operation} operation */
function isOpen({ state }) {
    return state === "running" || state === "undoing";
}

/** @param {string} state */
function toneOf(state) {
    return isSure() && TONES[state] || "none";
}

/** Shown on every other screen. A failed operation has a warning instead. @param {Status} status */
export function operationNotices({ operations = [] }) {
    const open = operations.filter(isOpen), details = h("a", { href: "#/operations" }, "Follow");
    return open.length > NOTICES_MOST ? note("busy", `${open.length} operations are in progress. `, details)
        : open.map(one => note(toneOf(one.state), h("p.sentence", null, `${one.text}. `, details)));
}

/** @param {Operation} operation */
function abortButton({ id, kind, instance }) {
    const role = kind === "backup" || kind === "restart" ? "operate" : "administer";
    const title = `Abort the ${kind} of ${instance}`;
    const effect = kind === "backup" ? "The backup stops. Earlier backups are not affected."
        : kind === "restart" ? "No further server is restarted. A restart that has begun continues."
            : `The ${kind} stops and is undone.`;
    return actionButton("Abort", title, role, () => openAction({ title, word: "Abort", role, effect,
        verb: "operation-abort", fields: { operation: id }, continuesAt: "operations" }));
}

/** Following an operation to its end clears its warning. @param {Operation} operation */
function acknowledgeButton({ id, kind, instance }) {
    const word = "Acknowledge", title = `${word} the failed ${kind} of ${instance}`;
    return actionButton(word, title, "operate", () => openAction({ title, word, role: "operate", verb: "operations",
        effect: "This clears the warning about the operation. It does not repeat the operation.",
        fields: { operation: id, follow: true }, continuesAt: "operations" }));
}

/** @param {Operation} operation */
function stepsOf({ id, steps, progress, messages = [] }) {
    return [h("ol.reasons.steps", { "aria-label": "Steps" }, steps.map(({ text, state, commits }) =>
        h("li", null, h("span", null, badge(toneOf(state), state)),
            h("div", null, h("p.sentence", null, text, commits && " (point of no return)"),
                state === "running" && progress && quiet(progress))))),
    messages.length > 0 && scroller(`Messages of operation ${id}`,
        said({ detail: messages.map(one => one.text).join("\n") }))];
}

/** @param {Operation} operation @param {Status} status */
function operationCard(operation, status) {
    const { id, kind, instance, state, text, by, begun_ms, since_ms, committed } = operation, open = isOpen(operation);
    const warns = !open && status.operations?.some(one => one.id === id && !isOpen(one));
    const took = duration(Math.max(0, (open ? status.time_ms : since_ms) - begun_ms));
    return card(`Operation ${id}: ${kind} of ${instance}`,
        [badge(toneOf(state), state), state === "running" && !committed && abortButton(operation),
            warns && acknowledgeButton(operation)],
        h("p.quiet", null, `Started ${moment(begun_ms)} by `, h("bdi", null, by),
            open ? `; running for ${took}. ` : `; ended after ${took}. `,
            status.instances.some(one => one.name === instance) && whyLink(instance, `Show ${instance}`)),
        state !== "running" && state !== "done" && note(toneOf(state), h("p.sentence", null, `${text}.`)),
        said(operation),
        state === "running" && committed && quiet("The operation has passed its point of no return."),
        open ? stepsOf(operation) : h("details", null, h("summary", null, "Steps"), stepsOf(operation)));
}

/** @param {Status} status */
export function operations(status) {
    const answer = latest.get({}, ""), all = answer.data?.operations;
    if (answer.failure?.code === "bad-request" || answer.failure?.code === "not-found")
        return note("none", `The Holdfast version on ${status.self.name} does not list operations.`);
    // The cluster sends no event for a step or its progress.
    clearTimeout(timer);
    if ([...all ?? [], ...status.operations ?? []].some(isOpen) && !document.hidden)
        timer = setTimeout(redraw, POLL_MS);
    if (!all || answer.failure)
        return awaited(answer, isLive());
    if (!all.length)
        return note("none", "There are no operations yet. To start a backup or a restart, select an instance under ",
            h("a", { href: "#/why" }, "Why"), ".");
    return [...all.filter(isOpen), ...all.filter(one => !isOpen(one))].map(one => operationCard(one, status));
}
