// A question whose answer a screen shows. It is asked when it is needed, and again when its answer may be out of date;
// one at a time, so that a cluster in trouble is not asked more than a quiet one.

import { failureOf, within } from "../link/link.js";
import { isLive, redraw, state } from "./state.js";

/** @import { Link } from "../link/link.js" */

const AGAIN_MS = 3000;
const ANSWER_MS = 130_000;
/** Failures that may pass by themselves; a refusal stands as long as an answer would. */
const PASSING = /^(no-answer|no-daemon|timed-out|busy|too-many-)/;

/** @template Data */
export class Question {
    #asked = { fields: "", shape: "", ms: 0 };
    #busy = false;
    /** @type {Data?} */
    #data = null;
    /** @type {import("../link/link.js").Failure?} */
    #failure = null;

    /**
     * @param {string | ((link: Link, signal: AbortSignal, fields: any) => Promise<Data>)} verb
     *     or a function, if the answer takes several requests
     * @param {number} keepMs so long an answer serves while nothing happens
     */
    constructor(verb, keepMs) {
        this.verb = verb;
        this.keepMs = keepMs;
    }

    /**
     * What is known now. fresh: nothing has happened since.
     * @param {object} fields @param {string} shape on what the answer depends
     */
    get(fields = {}, shape = state.shape) {
        const text = JSON.stringify(fields), asked = this.#asked;
        const same = asked.fields === text, fresh = same && asked.shape === shape;
        const old = Date.now() - asked.ms > (PASSING.test(this.#failure?.code ?? "") ? AGAIN_MS : this.keepMs);
        if ((!fresh || old) && !this.#busy && isLive())
            this.#ask(fields, { fields: text, shape });
        const failure = fresh ? this.#failure : null;
        return { data: same ? this.#data : null, failure, fresh: fresh && !failure };
    }

    /** @param {object} fields @param {{fields: string, shape: string}} what */
    async #ask(fields, what) {
        this.#busy = true;
        try {
            const { verb } = this, { link } = state, signal = within(ANSWER_MS, state.signal);
            this.#data = link
                && await (typeof verb === "string" ? link.ask(verb, fields, signal) : verb(link, signal, fields));
            this.#failure = null;
        } catch (error) {
            this.#failure = failureOf(error);
            if (what.fields !== this.#asked.fields)
                this.#data = null;
            setTimeout(redraw, AGAIN_MS + 100);
        }
        this.#asked = { ...what, ms: Date.now() };
        this.#busy = false;
        redraw();
    }
}
