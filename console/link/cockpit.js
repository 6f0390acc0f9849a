// The way inside Cockpit: to this node's control socket, as the person who logged in there.

import { byLines, dataOf, Failure } from "./link.js";

/**
 * @import { Link, Way } from "./link.js"
 * @typedef {{send(text: string): void, close(): void,
 *     addEventListener(type: string, listener: (event: Event, what: any) => void): void}} Channel
 * @typedef {Promise<string> & {input(text: string): void, close(problem: string): void}} Process
 * @typedef {{channel(options: object): Channel, spawn(argv: string[], options: object): Process}} Cockpit
 */

const SOCKET = "/run/holdfast/control.sock";
/** These the socket answers alone; the others take the judgement of `holdfast api`. */
const OF_THE_SOCKET = new Set(["status", "why", "history", "versions", "export", "demand", "patch", "operations"]);

export const inCockpit = /\/cockpit(\+[^/]*)?\//.test(location.pathname);

/** @param {string | undefined} problem Cockpit's word for why a channel closed */
function failure(problem) {
    return new Failure(problem === "not-found" || !problem ? { code: "no-daemon", text: "holdfastd is not responding" }
        : { code: "no-answer", text: `Cockpit error: ${problem}` });
}

/** @implements {Link} */
class CockpitLink {
    name = "";

    /** @param {Cockpit} cockpit */
    constructor(cockpit) {
        this.cockpit = cockpit;
    }

    /** The last line. @param {object} request @param {() => void} told of each event @param {AbortSignal} [signal] */
    #talk(request, told, signal) {
        const channel = this.cockpit.channel({ payload: "stream", unix: SOCKET });
        let cancel = () => {};
        return new Promise((resolve, reject) => {
            const take = byLines(text => {
                const line = JSON.parse(text);
                return "ok" in line ? resolve(line) : told();
            });
            cancel = () => reject(failure("timeout"));
            signal?.addEventListener("abort", cancel);
            channel.addEventListener("message", (_, text) => take(text));
            channel.addEventListener("close", (_, options) => reject(failure(options.problem)));
            channel.send(`${JSON.stringify(request)}\n`);
        }).finally(() => {
            signal?.removeEventListener("abort", cancel);
            channel.close();
        });
    }

    /** @param {object} request @param {AbortSignal} [signal] */
    async #spawn(request, signal) {
        const process = this.cockpit.spawn(["holdfast", "api"], { err: "message" });
        const cancel = () => process.close("cancelled");
        signal?.addEventListener("abort", cancel);
        process.input(`${JSON.stringify(request)}\n`);
        try {
            return JSON.parse((await process).trimEnd().split("\n").at(-1) ?? "");
        } catch (error) {
            throw new Failure({ code: "no-answer", text: `holdfast api: ${/** @type {Error} */ (error).message}` });
        } finally {
            signal?.removeEventListener("abort", cancel);
        }
    }

    /** @type {Link["ask"]} */
    async ask(verb, fields = {}, signal = undefined) {
        const request = { verb, ...fields };
        return dataOf(await (OF_THE_SOCKET.has(verb) ? this.#talk(request, () => {}, signal)
            : this.#spawn(request, signal)));
    }

    /** @type {Link["listen"]} */
    async listen(changed, signal) {
        dataOf(await this.#talk({ verb: "subscribe" }, changed, signal));
    }
}

/** Cockpit's choice of light or dark counts here, too. */
function followStyle() {
    const take = (/** @type {string?} */ style) => document.documentElement.dataset.style = style ?? "auto";
    take(localStorage.getItem("shell:style"));
    addEventListener("storage", () => take(localStorage.getItem("shell:style")));
    addEventListener("cockpit-style", event => take(/** @type {CustomEvent} */ (event).detail?.style));
}

/** @returns {Promise<Way>} */
export async function cockpitWay() {
    await new Promise((onload, onerror) => document.head.append(
        Object.assign(document.createElement("script"), { src: "../base1/cockpit.js", onload, onerror })));
    followStyle();
    const link = new CockpitLink(/** @type {any} */ (window).cockpit);
    return { links: () => [link], explore: async () => [] };
}
