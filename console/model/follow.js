// Keeps the status fresh: chooses a node that knows the cluster, listens to it, and goes on with another one when that
// falls silent, or loses its daemon or its quorum.

import { failureOf, within } from "../link/link.js";
import { change, redraw, state } from "./state.js";

/** @import { Status } from "./documents.js" */
/** @import { Failure, Link, Way } from "../link/link.js" */
/** @typedef {{link: Link, status: Status}} Answer */

const ANSWER_MS = 10_000;
const POLL_MS = 5000;       // warnings and measurements come without an event
const BETWEEN_MS = 100;     // events come in bursts
const AGAIN_MS = 1000;
const HEAD_START_MS = 700;  // of a node, before the next one is asked too
const EXPLORE_MS = 60_000;

let wake = () => {};
let exploredMs = 0;
/** Of a node to go on with. @type {(answer: Answer) => void} */
let offer = () => {};

/** Asks for the status now. */
export function refresh() {
    wake();
}

/** @param {number} ms @returns {Promise<void>} */
function pause(ms) {
    return new Promise(resolve => setTimeout(resolve, ms));
}

/** @param {Status} status */
function shapeOf({ cluster, nodes, instances }) {
    return JSON.stringify([cluster.current, cluster.votes, cluster.config_version,
        nodes.map(n => [n.name, n.state, n.drained, n.quarantined, n.since_ms]),
        instances.map(i => [i.phase, i.owner, i.target, i.next, i.wanted, i.since_ms, i.maintenance,
            i.copy?.safe, i.copy?.streams, i.could_not?.map(c => c.node)])]);
}

/** @param {Answer} answer */
function take({ link, status }) {
    link.name = status.self.name;
    const home = state.way?.links()[0];
    state.home = { name: home?.name ?? "", trouble: link === home ? "" : state.home.trouble };
    state.overdue &&= link === state.link;
    change(state, { link, status, shape: shapeOf(status), heardMs: Date.now(), failure: null });
}

/** @param {Failure} failure */
function troubleOf({ code }) {
    return code === "no-daemon" || code === "timed-out" ? "cannot reach its holdfastd" : "is not responding";
}

/** @param {Link} link @param {AbortSignal} [signal] @returns {Promise<Answer>} */
async function askStatus(link, signal) {
    const note = (/** @type {string} */ trouble) => link === state.way?.links()[0] && (state.home.trouble = trouble);
    try {
        const status = await link.ask("status", {}, within(ANSWER_MS, signal));
        note(status.cluster.current ? "" : "is not an active cluster member");
        return { link, status };
    } catch (error) {
        if (!signal?.aborted)
            note(troubleOf(failureOf(error)));
        throw error;
    }
}

/**
 * The first that knows the cluster, else the first that answers at all.
 * @param {Link[]} links @param {(answer: Answer) => void} meanwhile @returns {Promise<Answer>}
 */
async function choose(links, meanwhile = () => {}) {
    const enough = new AbortController();
    /** @type {Failure[]} */
    const failures = [];
    /** @type {Answer[]} */
    const answers = [];
    const chosen = new Promise(resolve => enough.signal.addEventListener("abort", resolve));
    const asked = [];
    for (const link of links) {
        asked.push(askStatus(link, enough.signal).then(answer => {
            if (enough.signal.aborted)
                return;
            answers.push(answer);
            if (answer.status.cluster.current)
                enough.abort();
            else if (answers.length === 1)
                meanwhile(answer);
        }, error => failures.push(failureOf(error))));
        await Promise.race([asked.at(-1), chosen, pause(HEAD_START_MS / asked.length)]);
        if (enough.signal.aborted)
            break;
    }
    await Promise.race([Promise.all(asked), chosen]);
    if (answers.length)
        return answers.find(answer => answer.status.cluster.current) ?? answers[0];
    throw failures.find(failure => failure.code !== "no-answer") ?? failures[0];
}

/** Which other nodes this browser can reach. */
export function explore() {
    exploredMs = Date.now();
    if (state.link)
        state.way?.explore(state.link).then(peers => change(state, { peers }), () => {});
}

/** @param {number} ms */
function rest(ms) {
    return Promise.race([pause(ms), new Promise(resolve => wake = () => resolve(null))]);
}

/**
 * Until it fails, which is thrown, or a better one has answered. On the side the page's own node is asked;
 * and all others, while this one does not know the cluster.
 * @param {Way} way @param {Answer} answer its first @returns {Promise<Answer>}
 */
async function stayWith(way, answer) {
    const { link } = answer, own = new AbortController(), commands = new AbortController();
    const found = { better: /** @type {Answer?} */ (null), error: /** @type {unknown} */ (null) };
    let news = false, looking = false, nodes = "";
    state.signal = commands.signal;
    own.signal.addEventListener("abort", () => wake());
    const late = (/** @type {boolean} */ overdue) => overdue !== state.overdue && change(state, { overdue });
    link.listen(() => own.signal.aborted || wake(), own.signal, late).catch(error => found.error = error)
        .then(() => own.abort());
    offer = other => {
        if (other.link !== link && other.status.cluster.current && !own.signal.aborted) {
            found.better = other;
            own.abort();
        }
    };
    try {
        while (!own.signal.aborted) {
            take(answer);
            const nowNodes = answer.status.nodes.map(node => node.state).join();
            if (Date.now() - exploredMs > EXPLORE_MS || nowNodes !== nodes)
                explore();
            nodes = nowNodes;
            const others = way.links().slice(0, answer.status.cluster.current ? 1 : undefined)
                .filter(one => one !== link);
            if (others.length && !looking) {
                looking = true;
                choose(others).then(offer, () => {}).then(redraw).then(() => pause(AGAIN_MS))
                    .then(() => looking = false);
            }
            if (!news)
                await rest(POLL_MS);
            wake = () => news = true;
            await pause(BETWEEN_MS);
            news = false;
            if (!own.signal.aborted)
                answer = await askStatus(link, own.signal);
        }
    } catch (error) {
        found.error ??= error;
    }
    own.abort();
    if (found.better)
        return found.better;
    commands.abort();
    throw found.error;
}

/** For as long as the page lives. @param {Way} way */
export async function follow(way) {
    state.way = way;
    for (let failed = state.link; ;) {
        const least = pause(AGAIN_MS);
        try {
            const links = way.links().sort((a, b) => Number(a === failed) - Number(b === failed));
            for (let answer = await choose(links, take); ;)
                answer = await stayWith(way, answer);
        } catch (error) {
            const failure = failureOf(error), out = failure.code === "no-session" || failure.code === "not-permitted";
            failed = state.link;
            if (failed && failed.name === state.home.name)
                state.home.trouble = troubleOf(failure);
            // One node's word is not enough to end the session: it may not have heard of it yet.
            change(state, { link: null, failure, status: out && !failed ? null : state.status });
            if (out && !failed)
                await rest(POLL_MS);
        }
        await least;
    }
}
