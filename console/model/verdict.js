// Presents the daemon's health verdict as one sentence and one colour.

import { count, listed, moment, verb } from "../lib/words.js";
import { isConsequence, namesOf, problemsOf, sentences } from "./problems.js";
import { Question } from "./question.js";
import { isLive, isSure, state } from "./state.js";

/** @import { Instance, Loss, Plan, Severity, Status } from "./documents.js" */
/** @typedef {"good" | "warn" | "bad" | "busy" | "none"} Tone */
/** @typedef {{tone: Tone, word: string, title: string, lines: string[]}} Headline */

const LINES_MOST = 4;
/** @type {Record<Severity, Tone>} */
export const TONES = { ok: "good", warning: "warn", critical: "bad" };
const UNDER_WAY = ["acquiring", "mounting", "recovering", "stopping"];
const NODE_FAILED = /^(node-lost|daemon-lost|heartbeat-stopped)$/;

/** @type {Question<Plan>} */
const singles = new Question("plan", 60_000);
/** @type {Question<Plan>} */
const whole = new Question("plan", 300_000);
const NOTHING = { data: null, failure: null, fresh: false };

/** What the loss of each node would do. */
export function singleLosses() {
    return isSure() ? singles.get({ singles: true, brief: true }) : NOTHING;
}

/** Of sites and pairs too, and what would help. A large cluster takes seconds for it. */
export function allLosses() {
    return isSure() ? whole.get({ brief: true }) : NOTHING;
}

/** @param {Instance} instance @returns {Tone} */
export function toneOf({ phase, awaited, copy, health }) {
    if (!isSure() || !health || (health.severity === "ok" && !health.available))
        return "none";
    const changing = awaited || copy?.turn || UNDER_WAY.includes(phase);
    return health.severity === "critical" && !health.code && changing ? "busy" : TONES[health.severity];
}

/** A server that runs but cannot serve is not called online. @param {Instance} instance */
export function sayPhase(instance) {
    const problem = instance.health?.unknown ? "unconfirmed" : "unavailable";
    return instance.phase === "online" && toneOf(instance) === "bad" ? problem : instance.phase;
}

/** Beside the rows of its replicas, an instance does not repeat that one of them is down. @param {Instance} instance */
export function toneOfPrimary(instance) {
    const { health, members, primary } = instance, own = members?.find(one => one.name === primary)?.health;
    return toneOf(own && health?.severity === "warning" && !health.code ? { ...instance, health: own } : instance);
}

/** Its role among copies, and how safe; "" if it has none. @param {Instance} instance */
export function sayRole({ name, copy, members, primary, wanted }) {
    if (copy?.standby)
        return "standby of the other site";
    if (members)
        return primary ? `replicated, primary ${primary}` : wanted ? "replicated, no primary" : "replicated";
    if (copy?.role === "primary")
        return copy.wanted ? `primary, ${copy.safe_copies} of ${copy.wanted} replicas synchronized` : "primary";
    if (copy?.role === "copy")
        return `replica of ${copy.leader === name ? "the other site" : copy.leader}, `
            + `${copy.safe ? "" : "not "}synchronized`;
    return copy ? "stopped, data retained" : "";
}

/** Why it would not go on elsewhere if its node failed; "" if it would. @param {Instance} instance */
export function hindrance({ name, owner, next }) {
    const loss = singleLosses().data?.losses.find(one => one.lost[0] === owner);
    return loss && !loss.quorum ? "quorum would be lost"
        : !next || loss?.left_out.some(one => one.instance === name) ? `no node could take over ${name}` : "";
}

/** @param {Loss} loss @returns {Tone} */
export function toneOfLoss(loss) {
    return !loss.quorum ? "bad" : !loss.carried || loss.slowly ? "warn" : "good";
}

/** The warnings in order, and the failures that would not be tolerated. @param {Status} status */
export function problems({ warnings }) {
    const { data, fresh } = singleLosses();
    return problemsOf(warnings, fresh && data ? data.losses.filter(loss => toneOfLoss(loss) !== "good") : []);
}

/** "If db1 fails, ..." @param {Loss} loss */
export function sayLoss(loss) {
    const out = loss.left_out.map(one => one.instance);
    const cause = loss.kind === "normal" ? "Even without a failure" : loss.kind === "site" ? `If ${loss.name} is lost`
        : `If ${listed(loss.lost)} ${verb(loss.lost, "fails", "fail")}`;
    const effect = !loss.quorum ? "quorum is lost and all instances stop"
        : out.length ? `${listed(out)} cannot run on any node`
            : `all instances can run${loss.slowly ? ", but a node is overloaded" : ""}`;
    return `${cause}, ${effect}.`;
}

/** Those that cost quorum in one line. @param {Loss[]} losses */
export function sayLosses(losses) {
    const fatal = losses.filter(loss => !loss.quorum && loss.kind === "node");
    const names = listed(fatal.map(loss => loss.lost[0])).replace(" and ", " or ");
    return [...fatal.length ? [`If ${names} fails, quorum is lost and all instances stop.`] : [],
        ...losses.filter(loss => !fatal.includes(loss)).map(sayLoss)];
}

/** @param {string[]} lines */
export function fewOf(lines, most = LINES_MOST) {
    return lines.length > most ? [...lines.slice(0, most - 1), `And ${lines.length - most + 1} more.`] : lines;
}

/** @param {Tone} tone @param {string} word @param {string} title @param {string[]} lines @returns {Headline} */
function said(tone, word, title, lines = []) {
    return { tone, word, title, lines: fewOf(lines) };
}

/** @param {Status} status */
function ofUnsure({ self, cluster, nodes }) {
    if (!isLive()) {
        return said("none", "Unknown",
            state.failure?.code === "no-daemon" ? "holdfastd is not responding" : "The connection is lost",
            [`The state shown is from ${moment(state.heardMs)} and may be out of date.`]);
    }
    const known = `The state shown is the last that ${self.name} knows`
        + `${cluster.decided_ms ? `, from ${moment(cluster.decided_ms)}` : ""}.`;
    if (self.state === "joining")
        return said("none", "Joining", `${self.name} is still joining the cluster`, [known]);
    const unseen = self.state === "no quorum" ? nodes.filter(node => node.state === "not seen") : [];
    const cause = unseen.length ? `cannot reach ${listed(unseen.map(node => node.name))}. It ` : "";
    return said("bad", "No quorum", `${self.name} has ${self.state}`,
        [`${self.name} ${cause}has ${cluster.votes} of ${count(cluster.expected, "vote")}, so it cannot start `
            + "instances or make changes.", known]);
}

/** @param {Status} status */
function ofCritical(status) {
    const { instances, nodes, warnings, health } = status;
    const down = instances.filter(one => one.health?.severity === "critical");
    const names = `${listed(down.map(one => one.name), 3)} ${verb(down, "is", "are")}`;
    const texts = [...warnings.filter(one => one.severity === "critical").map(one => one.text),
        ...down.filter(one => !one.health?.code).map(({ name, phase, owner, reason, awaited }) => awaited
            ? `${name}: ${awaited.text}`
            : `${name} is ${phase}${owner ? ` on ${owner}` : ""}${reason ? `: ${reason.text}` : ""}`)];
    const lost = nodes.filter(({ name, state }) => state === "down"
        && !texts.some(text => text.includes(`${name} is down`) || text.includes(`${name} stopped responding`)));
    const lines = sentences([...texts, ...lost.map(node => `${node.name} is down`)], namesOf(status));
    if (health?.code || down.some(one => toneOf(one) !== "busy"))
        return said("bad", "Unavailable", `${down.length ? names : "The cluster is"} unavailable`, lines);
    if (down.every(one => one.awaited))
        return said("busy", "Waiting", `${names} on an unresponsive node`, lines);
    const failover = down.every(one => one.failing_over || NODE_FAILED.test(one.reason?.code ?? ""));
    return said("busy", "Changing", `${names} ${failover ? "failing over" : "starting or moving"}`, lines);
}

/** The plan only adds detail. @param {Status} status */
function ofWarning(status) {
    const { warnings, losses } = problems(status), names = namesOf(status);
    const texts = status.warnings.length ? warnings.filter(one => !isConsequence(one)).map(one => one.text)
        : [status.health?.text ?? ""];
    return said("warn", "At risk", "The cluster needs attention", [...sentences(texts, names), ...sayLosses(losses),
        ...sentences(warnings.filter(isConsequence).map(one => one.text), names)]);
}

/** @param {Status} status */
function ofHealthy({ instances, nodes, health }) {
    const off = instances.filter(one => !one.wanted).map(one => one.name);
    const available = `All ${off.length ? "online " : ""}instances are available`;
    if (!instances.length)
        return said("none", "Empty", "The cluster has no instance yet", ["Add one under Configuration."]);
    if (off.length === instances.length)
        return said("none", "Offline", "Every instance is offline on purpose");
    if (nodes.length < 2)
        return said("none", "Single node", `${available}, but there is no node to fail over to`);
    if (health?.checking)
        return said("none", "Checking", `${available}; checking failure tolerance`);
    return said("good", "Protected", `${available} and would survive any single node failure`,
        off.length ? [`${listed(off)} ${verb(off, "is", "are")} offline on purpose.`] : []);
}

/** @param {Status} status @returns {Headline} */
export function headline(status) {
    if (!isSure())
        return ofUnsure(status);
    if (state.overdue)
        return said("none", "Unknown", `${status.self.name} is not responding`, ["This page may be out of date."]);
    if (!status.health)
        return said("none", "Unknown", `${status.self.name} runs an older Holdfast version that does not report health`,
            status.warnings.map(one => `${one.text}.`));
    return { ok: ofHealthy, warning: ofWarning, critical: ofCritical }[status.health.severity](status);
}
