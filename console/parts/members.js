// The members of a replicated instance.

import { h } from "../lib/dom.js";
import { duration, size } from "../lib/words.js";
import { totalLag } from "../model/replication.js";
import { isSure } from "../model/state.js";
import { TONES } from "../model/verdict.js";
import { badge, card, quiet } from "./bits.js";

/** @import { Instance, Lag, Member } from "../model/documents.js" */

/** @type {Record<string, import("../model/verdict.js").Tone>} The other states are transitions. */
const STATE_TONES = { running: "good", streaming: "good", disconnected: "warn", failed: "bad", down: "bad",
    stopped: "none", drained: "none", unknown: "none" };

/** The role and health of a working member, or the state of any other. @param {Member} member */
export function memberBadge({ role, state, health }) {
    const tone = STATE_TONES[state] ?? "busy", works = tone === "good";
    return badge(!isSure() ? "none" : works && health ? TONES[health.severity] : tone, works ? role : state);
}

/** @param {Lag?} [lag] @param {boolean?} [streaming] */
export function sayLag(lag, streaming) {
    const { ms, bytes } = totalLag(isSure() ? lag : null);
    const amounts = [ms && duration(ms), bytes && size(bytes)].filter(Boolean).join(", ");
    return amounts ? `lag\u00a0${amounts}` : !streaming || bytes === null ? "lag\u00a0unknown" : "no\u00a0lag";
}

/** @param {Member} member */
export function memberDetail({ role, state, synchronized, lag, progress, synchronous, promote, delay_ms,
    standby_leader }) {
    if (progress || role === "primary")
        return progress ?? (state === "running" ? "" : "primary");
    if (role === "kept")
        return "data retained";
    const configured = delay_ms ? `delayed by ${duration(delay_ms)}`
        : [synchronous === false && "asynchronous", promote === false && "never promoted"].filter(Boolean).join(", ");
    const standing = standby_leader ? "standby leader"
        : synchronized ? "synchronized" : configured || "not synchronized";
    return `${state === "streaming" ? "streaming · " : ""}${standing} · ${sayLag(lag, state === "streaming")}`;
}

/** Replication to or from the other site; "" if there is none. @param {Instance} instance */
export function saySite({ copy }) {
    const site = copy?.other_site;
    if (!site || copy.role === "copy" && !copy.standby)
        return "";
    const link = site.streams ? sayLag(site.lag, true) : site.streams === false ? "not replicating" : "state unknown";
    return `other site: ${link}`;
}

/** @param {Instance} instance @param {(member: Member) => import("../lib/dom.js").Content} actions */
export function membersCard({ members, copy }, actions) {
    return members && card("Members", null, h("ul.reasons.members", null, members.map(member => h("li",
        { key: member.name }, h("b", null, member.node),
        h("span", null, memberBadge(member), " ", memberDetail(member),
            member.state === "failed" && member.reason && quiet(member.reason.text),
            member.role === "primary" && copy?.rule && quiet(`Commit rule: ${copy.rule.text}`)),
        h("div.tools", null, actions(member))))));
}
