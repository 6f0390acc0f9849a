// The way through holdfast-web: of the node that the page came from, or of any other.

import { byLines, dataOf, Failure, failureOf, within } from "./link.js";

/** @import { Link, Peer, Way } from "./link.js" */

const SESSION = "holdfast-session";
const SILENCE_MS = 6000;    // three signs of life
const DUE_MS = 2200;        // the next one
const GRACE_MS = 200;       // a page that was busy reads first what has come meanwhile
const CARRY_MS = 10_000;
const PROBE_MS = 8000;
const PROBED_MOST = 8;      // nobody accepts 63 certificates; a few ways out are enough

/** Where the browser keeps nothing, the session lasts as long as the page. */
let unkept = "";

function session() {
    try {
        return unkept || (localStorage.getItem(SESSION) ?? "");
    } catch {
        return "";
    }
}

/** @param {string} token */
function keep(token) {
    try {
        localStorage.setItem(SESSION, token);
    } catch {
        unkept = token;
    }
}

/** @param {string} url @param {RequestInit} options */
function call(url, options) {
    const headers = { ...options.headers, ...session() && { Authorization: `Bearer ${session()}` } };
    return fetch(url, { ...options, headers, cache: "no-store", credentials: "omit" });
}

/** @implements {Link} */
class HttpLink {
    /** @param {string} url */
    constructor(url, name = "") {
        this.url = url;
        this.name = name;
    }

    /** @type {Link["ask"]} */
    async ask(verb, fields = {}, signal = undefined) {
        const options = verb === "peers" ? {}
            : { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(fields) };
        try {
            return dataOf(await (await call(`${this.url}/api/v1/${verb}`, { ...options, signal })).json());
        } catch (error) {
            throw failureOf(error);
        }
    }

    /** The session is handed to that tab alone, and stands in no address. @param {string} route */
    visit(route) {
        const { origin } = new URL(this.url), tab = open(`${origin}/#carried/${route}`), given = new AbortController();
        addEventListener("message", event => {
            if (!tab || event.source !== tab || event.origin !== origin)
                return;
            tab.postMessage({ session: session() }, origin);
            given.abort();
        }, { signal: given.signal });
    }

    /** A browser has six connections to a node for all its tabs: hidden ones go without. @type {Link["listen"]} */
    async listen(changed, signal, late) {
        while (!signal.aborted) {
            late(false);
            const turn = new AbortController(), end = () => turn.abort();
            document.addEventListener("visibilitychange", end, { signal: turn.signal });
            signal.addEventListener("abort", end, { signal: turn.signal });
            try {
                await (document.hidden ? new Promise(resolve => turn.signal.addEventListener("abort", resolve))
                    : this.#stream(changed, turn.signal, late));
                if (!turn.signal.aborted)
                    return;
            } catch (error) {
                if (!turn.signal.aborted)
                    throw error;
            } finally {
                end();
            }
        }
    }

    /** A node without power closes nothing: only its silence tells. @type {Link["listen"]} */
    async #stream(changed, signal, late) {
        const own = new AbortController(), end = () => own.abort();
        const take = byLines(line => line.startsWith("data:") && changed());
        let silence = setTimeout(end, 2 * SILENCE_MS), due = 0;
        signal.addEventListener("abort", end);
        try {
            const answer = await call(`${this.url}/api/v1/events`, { signal: own.signal });
            if (!answer.ok || !answer.body)
                dataOf(await answer.json());
            const reader = answer.body?.pipeThrough(new TextDecoderStream()).getReader();
            for (let piece = await reader?.read(); piece?.value; piece = await reader?.read()) {
                clearTimeout(silence);
                silence = setTimeout(end, SILENCE_MS);
                clearTimeout(due);
                due = setTimeout(() => due = setTimeout(late, GRACE_MS, true), DUE_MS);
                late(false);
                take(piece.value);
            }
        } finally {
            clearTimeout(silence);
            clearTimeout(due);
        }
    }
}

/** @implements {Way} */
export class HttpWay {
    #home = new HttpLink(location.origin);
    /** @type {HttpLink[]} */
    #others = [];

    /** Uses up the token of a link, which must not stay in the browser's history. @param {string} token */
    async login(token) {
        history.replaceState(null, "", "#/now");
        keep((await this.#home.ask("login", { token }, within(30_000))).session);
    }

    /** The other end of `visit`. Only a session that this node accepts replaces the one that is kept.
     * @param {string} route */
    async arrive(route) {
        history.replaceState(null, "", `#/${route}`);
        const from = window.opener, signal = within(CARRY_MS);
        if (!from)
            return;
        const token = await new Promise(resolve => {
            addEventListener("message", event => event.source === from && resolve(event.data?.session), { signal });
            signal.addEventListener("abort", () => resolve(""));
            from.postMessage("session?", "*");
        });
        window.opener = null;
        const options = { headers: { Authorization: `Bearer ${token}` }, signal: within(CARRY_MS) };
        if (token && (await fetch("/api/v1/peers", { ...options, cache: "no-store" })).ok)
            keep(token);
    }

    /** @param {Link} link */
    async logout(link) {
        try {
            await link.ask("logout", {}, within(10_000));
        } finally {
            keep("");
        }
    }

    links() {
        if (!session())
            throw new Failure({ code: "no-session", text: "" });
        return [this.#home, ...this.#others];
    }

    /** @type {Way["explore"]} */
    async explore(link) {
        /** @type {{peers: (Peer & {self: boolean})[]}} */
        const { peers } = await link.ask("peers", {}, within(PROBE_MS));
        this.#home.name ||= peers.find(peer => peer.self)?.name ?? "";
        const known = this.#others;
        const others = peers.filter(peer => peer.name !== this.#home.name)
            .map(({ name, url }) => known.find(one => one.url === url) ?? new HttpLink(url, name));
        this.#others = others;
        /** @type {Peer[]} */
        const found = others.map(({ name, url }) => ({ name, url, reached: null }));
        for (let from = 0; from < found.length && !found.some(peer => peer.reached); from += PROBED_MOST)
            await Promise.all(found.slice(from, from + PROBED_MOST).map(async (peer, n) => {
                peer.reached = await others[from + n].ask("peers", {}, within(PROBE_MS))
                    .then(() => true, failure => failure.code !== "no-answer");
            }));
        this.#others = [...others.filter((_, n) => found[n].reached), ...others.filter((_, n) => !found[n].reached)];
        return found;
    }
}
