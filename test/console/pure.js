// What needs no browser: the difference of texts, and tables for spreadsheets.

import assert from "node:assert/strict";
import { csv } from "../../console/lib/csv.js";
import { diff } from "../../console/lib/diff.js";
import { merge } from "../../console/lib/merge.js";

/** Every text of up to so many lines of a, b or c. */
function texts(length) {
    return length ? [[], ...texts(length - 1).flatMap(rest => ["a", "b", "c"].map(line => [line, ...rest]))] : [[]];
}

function longestCommon([first, ...a], b) {
    if (!first || !b.length)
        return 0;
    return first === b[0] ? 1 + longestCommon(a, b.slice(1))
        : Math.max(longestCommon(a, b), longestCommon([first, ...a], b.slice(1)));
}

function expectLeadsThere(a, b) {
    const lines = diff(a.join("\n"), b.join("\n"));
    const rest = (text, kind) => {
        const numbers = new Set(lines.filter(one => one.kind === kind).map(one => one.line));
        return text.filter((_, n) => !numbers.has(n + 1));
    };
    assert.deepEqual(rest(a, "removed"), rest(b, "added"), `${a} to ${b}`);
    for (const { kind, text, line } of lines.filter(one => one.kind !== "gap"))
        assert.equal(text, (kind === "removed" ? a : b)[line - 1]);
    return rest(a, "removed").length;
}

export default {
    difference_is_true_and_shortest() {
        for (const a of texts(4))
            for (const b of texts(4))
                assert.equal(expectLeadsThere(a, b), longestCommon(a, b), `${a} to ${b}`);
        const many = word => Array.from({ length: 3000 }, (_, n) => `${word}${n}`);
        assert.equal(expectLeadsThere(many("a"), many("b")), 0);
        assert.deepEqual(diff("a\r\nb\r\n", "a\nb"), []);
    },

    changes_of_different_lines_are_merged() {
        const text = letters => [...letters].map(line => `${line}\n`).join("");
        for (const [mine, theirs, merged, overruled = []] of [["aXcd", "abYd", "aXYd"], ["acd", "abcdY", "acdY"],
            ["abcdX", "abcdY", "abcdYX"], ["aXcd", "YaXcd", "YaXcd"], ["aXcd", "abYcd", "aXYcd"],
            ["aXcd", "aYZd", "aXZd", ["Y"]], ["aXcd", "acd", "aXcd", ["(removed) b"]], ["ad", "abYcd", "ad", ["Y"]]])
            assert.deepEqual(merge(text("abcd"), text(mine), text(theirs)), { text: text(merged), overruled });
        for (const a of texts(3).map(text))
            for (const b of texts(3).map(text))
                for (const [mine, theirs] of [[a, b], [b, a], [b, b]])
                    assert.deepEqual(merge(a, mine, theirs), { text: b, overruled: [] });
    },

    csv_has_no_formula() {
        const cells = [["=1+1", "'=1+1"], ["+1", "'+1"], ["-1", "'-1"], ["@SUM(A1)", "'@SUM(A1)"], [" =1", "' =1"],
            ["a;=1", "a;'=1"], ["a\n=1", "a\n'=1"], ["＝1", "'＝1"], ['say "a", b', 'say ""a"", b'],
            ["a-b = c", "a-b = c"]];
        for (const [text, written] of cells)
            assert.equal(csv([[text, 7, null]]), `\ufeff"${written}",7,\r\n`);
    },
};
