// How the cluster is, in one sentence and one colour. Green is said here and nowhere else.

import { count, listed, moment, verb } from "../lib/words.js";
import { Question } from "./question.js";
import { isLive, isSure, state } from "./state.js";

/** @import { Instance, Loss, Plan, Status } from "./documents.js" */
/** @typedef {"good" | "warn" | "bad" | "busy" | "none"} Tone */
/** @typedef {{tone: Tone, word: string, title: string, lines: string[]}} Headline */

const LINES_MOST = 4;
const UNDER_WAY = ["acquiring", "mounting", "recovering", "stopping"];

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
export function toneOf({ phase, wanted, awaited, copy }) {
    if (!isSure() || phase === "unknown")
        return "none";
    if (awaited || copy?.turn)
        return "busy";
    if (copy?.role === "kept" || (copy?.role === "copy" && wanted && phase !== "online"))
        return "warn";   // no commit is turned away for that
    return phase === "online" ? "good" : UNDER_WAY.includes(phase) ? "busy" : wanted ? "bad" : "none";
}

/** Its role among copies, and how safe; "" if it has none. @param {Instance} instance */
export function sayRole({ name, copy }) {
    if (copy?.role === "primary")
        return copy.wanted ? `primary, ${copy.safe_copies} of ${copy.wanted} safe` : "primary";
    if (copy?.role === "copy")
        return `copy of ${copy.leader === name ? "the other site" : copy.leader}, ${copy.safe ? "" : "not "}safe`;
    return copy ? "set aside, its data kept" : "";
}

/** Why it would not go on elsewhere if its node failed; "" if it would. @param {Instance} instance */
export function hindrance({ name, owner, next }) {
    const loss = singleLosses().data?.losses.find(one => one.lost[0] === owner);
    return loss && !loss.quorum ? "would stop: no quorum"
        : !next || loss?.left_out.some(one => one.instance === name) ? "would have no place" : "";
}

/** @param {Loss} loss @returns {Tone} */
export function toneOfLoss(loss) {
    return !loss.quorum ? "bad" : !loss.carried || loss.slowly ? "warn" : "good";
}

/** "If db1 fails, ..." @param {Loss} loss */
export function sayLoss(loss) {
    const out = loss.left_out.map(one => one.instance);
    const cause = loss.kind === "normal" ? "Even without a failure" : loss.kind === "site" ? `If ${loss.name} is lost`
        : `If ${listed(loss.lost)} ${verb(loss.lost, "fails", "fail")}`;
    const effect = !loss.quorum ? "quorum is lost and everything stops"
        : out.length ? `${listed(out)} ${verb(out, "has", "have")} no place`
            : `everything is served${loss.slowly ? ", but slowly" : ""}`;
    return `${cause}, ${effect}.`;
}

/** Those that cost quorum in one line. @param {Loss[]} losses */
export function sayLosses(losses) {
    const fatal = losses.filter(loss => !loss.quorum && loss.kind === "node");
    const names = listed(fatal.map(loss => loss.lost[0])).replace(" and ", " or ");
    return [...fatal.length ? [`If ${names} fails, quorum is lost and everything stops.`] : [],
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
function ofUnsure({ self, cluster }) {
    if (!isLive())
        return said("none", "Not known", "How the cluster is now is not known",
            [`What you see is how it was at ${moment(state.heardMs)}.`]);
    const what = self.state === "joining" ? "is still joining" : `has ${self.state}`;
    return said(self.state === "joining" ? "none" : "bad", self.state === "joining" ? "Joining" : "No quorum",
        `${self.name} ${what}`, [`It has ${cluster.votes} of ${count(cluster.expected, "vote")}. It may serve ` +
            "nothing, and does not know how the others are."]);
}

/** @param {Status} status */
function ofUnserved({ instances }) {
    const down = instances.filter(one => toneOf(one) === "bad");
    const some = down.length ? down : instances.filter(one => toneOf(one) === "busy");
    const names = `${listed(some.map(one => one.name), 3)} ${verb(some, "is", "are")}`;
    const lines = some.map(({ name, phase, owner, reason, awaited }) => awaited ? `${name}: ${awaited.text}.`
        : `${name} is ${phase}${owner && !down.length ? ` on ${owner}` : ""}${reason ? `: ${reason.text}` : ""}.`);
    return down.length ? said("bad", "Not served", `${names} not served`, lines)
        : some.length && some.every(one => one.awaited) ? said("busy", "Waiting", `${names} waited for`, lines)
        : some.length ? said("busy", "Changing", `${names} on the way`, lines) : null;
}

/** @param {Status} status */
function ofNextFailure({ instances }) {
    const { data, fresh, failure } = singleLosses();
    const off = instances.filter(one => !one.wanted && one.copy?.role !== "kept").map(one => one.name);
    const served = off.length ? "All that is wanted is served" : "Everything is served";
    if (!instances.length)
        return said("none", "Empty", "The cluster has no instance yet", ["Add one under Configuration."]);
    if (failure)
        return said("warn", "Not known", `${served}; whether a failure is carried is not known`, [failure.message]);
    if (!data || !fresh)
        return said("none", "Checking", `${served}; working out what a failure would do`);
    const lines = sayLosses(data.losses.filter(loss => toneOfLoss(loss) !== "good"));
    const alone = instances.filter(one => one.phase === "online" && !one.next && one.copy?.role !== "copy")
        .map(one => one.name);
    if (!lines.length && alone.length)
        lines.push(`${listed(alone)} ${verb(alone, "has", "have")} no node to go to.`);
    if (lines.length || data.survives_one_failure !== true)
        return said("warn", "At risk", `${served}, but one more failure is not carried`,
            lines.length ? lines : [data.verdict.text]);
    const bare = instances.filter(one => toneOf(one) === "warn"
        || (one.wanted && one.copy?.role === "primary" && one.copy.safe_copies < one.copy.wanted
            && instances.some(other => other !== one && other.copy?.leader === one.name)));
    if (bare.length)
        return said("warn", "At risk", `${served}, but a copy is missing`,
            bare.map(one => `${one.name} is ${one.phase}: ${sayRole(one)}.`));
    if (off.length === instances.length)
        return said("none", "Offline", "Every instance is offline on purpose");
    return said("good", "Protected", `${served}, and any one node may fail`,
        off.length ? [`${listed(off)} ${verb(off, "is", "are")} offline on purpose.`] : []);
}

/** @param {Status} status @returns {Headline} */
export function headline(status) {
    if (isSure() && state.overdue)
        return said("none", "Not known", `${status.self.name} has fallen silent`,
            ["Its sign of life is overdue. What you see may be wrong by now."]);
    return isSure() ? ofUnserved(status) ?? ofNextFailure(status) : ofUnsure(status);
}
