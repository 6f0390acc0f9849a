// Orders the cluster's warnings and removes repetition, so that a screen states each problem once.

import { listed } from "../lib/words.js";

/** @import { Loss, Status, Warning } from "./documents.js" */

const NODE_EVENT = /^node-(down|awaited|stops|drained|quarantined)$/;
/** These describe the risk that follows from another problem. */
const CONSEQUENCE = /^(last-vote|not-carried|no-next|copies-few|no-promotion|path-shut|size-waits)$/;
const WORD = /[\w@-]+(?:\.[\w@-]+)*/g;
/** These are written in lower case at the start of a sentence, too. */
const PROGRAMS = ["holdfast", "holdfastd", "fsync", "systemd"];

/** @param {Warning} warning */
export function isConsequence({ code }) {
    return CONSEQUENCE.test(code);
}

/** @param {Warning} warning */
function rank(warning) {
    return warning.severity === "critical" ? 0 : warning.code === "node-down" ? 1 : NODE_EVENT.test(warning.code) ? 2
        : isConsequence(warning) ? 4 : 3;
}

/** The warning that says why the connected node is outside the cluster. @param {Status} status */
export function membershipWarning({ warnings }) {
    return warnings.find(one => /^(no-quorum|no-corosync|not-synced)$/.test(one.code));
}

/**
 * The warnings, outages first and causes before their consequences, and the losses that no warning describes.
 * @param {Warning[]} warnings @param {Loss[]} untolerated
 */
export function problemsOf(warnings, untolerated) {
    const lastVote = warnings.some(one => one.code === "last-vote");
    const noTarget = new Set(warnings.filter(one => one.code === "no-next").map(one => one.instance));
    const losses = untolerated.flatMap(loss => {
        const left_out = loss.left_out.filter(one => !noTarget.has(one.instance));
        const stated = loss.quorum ? loss.left_out.length && !left_out.length : lastVote;
        return stated ? [] : [{ ...loss, left_out }];
    });
    return { losses, warnings: warnings.filter(one => !(losses.length && one.code === "not-carried"))
        .sort((a, b) => rank(a) - rank(b)) };
}

/** @param {Status} status */
export function namesOf({ nodes, instances }) {
    return new Set([...nodes, ...instances, ...instances.flatMap(one => one.members ?? [])].map(one => one.name));
}

/** Starts with a capital letter, unless the first word is a name. @param {string} text @param {Set<string>} names */
export function capitalized(text, names) {
    return text.replace(/^[a-z]+(?=[ ,:])/, word =>
        names.has(word) || PROGRAMS.includes(word) ? word : word[0].toUpperCase() + word.slice(1));
}

/**
 * Makes a sentence of each text. Texts that differ in one name become a single line:
 * "db1 is drained. The same applies to db2 and db3."
 * @param {string[]} texts @param {Set<string>} names
 */
export function sentences(texts, names) {
    /** @typedef {{text: string, named: string[], subject: string, others: string[]}} Line */
    /** @type {Line[]} */
    const lines = [];
    /** @type {Map<string, Line>} */
    const byPattern = new Map();
    for (const text of new Set(texts)) {
        const pattern = text.replace(WORD, word => names.has(word) ? "\n" : word), first = byPattern.get(pattern);
        const named = text.match(WORD)?.filter(word => names.has(word)) ?? [];
        const at = named.findIndex((name, n) => name !== first?.named[n]);
        const subject = first?.subject || first?.named[at];
        if (first && subject && first.named.every((name, n) => named[n] === (name === subject ? named[at] : name))) {
            first.subject = subject;
            first.others.push(named[at]);
        } else {
            lines.push({ text, named, subject: "", others: [] });
            byPattern.set(pattern, first ?? lines[lines.length - 1]);
        }
    }
    return lines.map(({ text, others }) =>
        `${capitalized(text, names)}.${others.length ? ` The same applies to ${listed(others)}.` : ""}`);
}
