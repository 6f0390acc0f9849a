// Two changes of one text made one, line by line.

import { linesOf, steps } from "./diff.js";

/** @typedef {{from: number, to: number, lines: string[]}} Piece in place of the lines `from` up to before `to` */

/** As many lines in place of as many count one by one. @param {string[]} base @param {string[]} changed */
function piecesOf(base, changed) {
    /** @type {Piece[]} */
    const pieces = [];
    let x = 0, y = 0;
    steps(base, changed).forEach((kind, n, all) => {
        if (kind !== "same" && (n === 0 || all[n - 1] === "same"))
            pieces.push({ from: x, to: x, lines: [] });
        if (kind === "added")
            pieces[pieces.length - 1].lines.push(changed[y]);
        else if (kind === "removed")
            pieces[pieces.length - 1].to++;
        x += kind === "added" ? 0 : 1;
        y += kind === "removed" ? 0 : 1;
    });
    return pieces.flatMap(({ from, to, lines }) => to - from !== lines.length ? [{ from, to, lines }]
        : lines.map((line, n) => ({ from: from + n, to: from + n + 1, lines: [line] })));
}

/**
 * Where both changed the same lines, mine stay; `overruled` is what the other made of those.
 * @param {string} base @param {string} mine @param {string} theirs
 */
export function merge(base, mine, theirs) {
    const lines = linesOf(base), own = piecesOf(lines, linesOf(mine));
    const known = new Set(own.map(one => JSON.stringify(one)));
    const others = piecesOf(lines, linesOf(theirs)).filter(one => !known.has(JSON.stringify(one)));
    const clashes = (/** @type {Piece} */ other) => own.some(one => one.from < other.to && other.from < one.to);
    const taken = [...others.filter(one => !clashes(one)), ...own].sort((a, b) => a.from - b.from || a.to - b.to);
    const merged = taken.flatMap((one, n) => [...lines.slice(taken[n - 1]?.to ?? 0, one.from), ...one.lines]);
    return {
        text: [...merged, ...lines.slice(taken.at(-1)?.to ?? 0)].map(line => `${line}\n`).join(""),
        overruled: others.filter(clashes).flatMap(one => one.lines.length ? one.lines
            : lines.slice(one.from, one.to).map(line => `(removed) ${line.trim()}`)),
    };
}
