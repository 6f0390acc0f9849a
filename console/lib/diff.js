// The difference of two texts, line by line (Myers' shortest edit script).

/** @typedef {{kind: "same" | "removed" | "added" | "gap", text: string, line: number}} Line */

const EDITS_MOST = 2000;    // beyond that, all that lies between the first and the last change counts as replaced
const CONTEXT = 3;

/** @param {Int32Array} far @param {number} k @param {number} d */
function fromAbove(far, k, d) {
    return k === -d || (k !== d && far[k - 1 + d - 1] < far[k + 1 + d - 1]);
}

/**
 * For each number of edits d, how far in `a` each diagonal k gets, at k + d. Null: too many edits.
 * @param {string[]} a @param {string[]} b
 */
function search(a, b) {
    /** @type {Int32Array[]} */
    const rounds = [];
    for (let d = 0; d <= EDITS_MOST; d++) {
        const before = rounds[d - 1], far = rounds[d] = new Int32Array(2 * d + 1);
        for (let k = -d; k <= d; k += 2) {
            let x = d === 0 ? 0 : fromAbove(before, k, d) ? before[k + d] : before[k + d - 2] + 1;
            while (x < a.length && x - k < b.length && a[x] === b[x - k])
                x++;
            far[k + d] = x;
            if (x >= a.length && x - k >= b.length)
                return rounds;
        }
    }
    return null;
}

/** @param {string[]} a @param {string[]} b @returns {Line["kind"][]} */
function script(a, b) {
    const rounds = search(a, b);
    if (!rounds)
        return [...Array(a.length).fill("removed"), ...Array(b.length).fill("added")];
    /** @type {Line["kind"][]} */
    const back = [];
    let x = a.length, k = a.length - b.length;
    for (let d = rounds.length - 1; d > 0; d--) {
        const added = fromAbove(rounds[d - 1], k, d);
        k += added ? 1 : -1;
        const from = rounds[d - 1][k + d - 1];
        for (; x > from + (added ? 0 : 1); x--)
            back.push("same");
        back.push(added ? "added" : "removed");
        x = from;
    }
    return [...Array(x).fill("same"), ...back.reverse()];
}

/** @param {string} text */
export function linesOf(text) {
    return text ? text.replace(/\r?\n$/, "").split(/\r?\n/) : [];
}

/** What becomes of each line on the way from a to b. @param {string[]} a @param {string[]} b
 * @returns {Line["kind"][]} */
export function steps(a, b) {
    const shorter = Math.min(a.length, b.length);
    let head = 0, tail = 0;
    while (head < shorter && a[head] === b[head])
        head++;
    while (head + tail < shorter && a.at(-1 - tail) === b.at(-1 - tail))
        tail++;
    const middle = script(a.slice(head, a.length - tail), b.slice(head, b.length - tail));
    return [...Array(head).fill("same"), ...middle, ...Array(tail).fill("same")];
}

/**
 * What changed, with some lines around it and a gap for the rest; empty if nothing did. `line` counts in the new text,
 * of what is removed in the old one.
 * @param {string} before @param {string} after @returns {Line[]}
 */
export function diff(before, after) {
    const a = linesOf(before), b = linesOf(after);
    let x = 0, y = 0;
    /** @type {Line[]} */
    const lines = [];
    steps(a, b).forEach((kind, n, all) => {
        x += kind === "added" ? 0 : 1;
        y += kind === "removed" ? 0 : 1;
        if (all.slice(Math.max(0, n - CONTEXT), n + CONTEXT + 1).some(step => step !== "same"))
            lines.push(kind === "removed" ? { kind, text: a[x - 1], line: x } : { kind, text: b[y - 1], line: y });
        else if (lines.at(-1)?.kind !== "gap")
            lines.push({ kind: "gap", text: "", line: y });
    });
    return lines.some(line => line.kind !== "gap") ? lines : [];
}
