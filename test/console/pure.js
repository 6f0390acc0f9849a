// What needs no browser: the difference of texts, tables for spreadsheets, and the order of problems.

import assert from "node:assert/strict";
import { csv } from "../../console/lib/csv.js";
import { diff } from "../../console/lib/diff.js";
import { merge } from "../../console/lib/merge.js";
import { takeoversOf } from "../../console/model/past.js";
import { sayRole } from "../../console/model/verdict.js";
import { memberDetail, saySite } from "../../console/parts/members.js";
import { problemsOf, sentences } from "../../console/model/problems.js";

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

    only_the_first_start_is_no_outage() {
        const record = (kind, code, more) => ({ instance: "a", kind, reason: code && { code }, time_ms: 1, ...more });
        const online = record("phase", null, { outage_ms: 5 });
        const failover = [record("assign", "node-lost"), online];
        const firsts = (...records) => takeoversOf(records).map(one => [one.first, one.offlineMs]);
        assert.deepEqual(firsts(record("wanted", "requested-offline"), record("copy", "adopted"),
            record("assign", "waits-for"), online, ...failover), [[false, 0], [true, 0]]);
    },

    problems_are_ordered_and_not_repeated() {
        const warnings = (...codes) => codes.map(code => ({ code, instance: "a",
            severity: code === "stranded" ? "critical" : "warning" }));
        const fatal = { quorum: false, left_out: [] };
        const [onlyA, onlyB, both] = [["a"], ["b"], ["a", "b"]].map(names =>
            ({ quorum: true, left_out: names.map(instance => ({ instance })) }));
        for (const [given, untolerated, codes, losses] of [
            [["last-vote", "disk-fills", "node-drained", "node-down", "stranded"], [fatal],
                ["stranded", "node-down", "node-drained", "disk-fills", "last-vote"], []],
            [["node-down"], [fatal], ["node-down"], [fatal]], [["no-next"], [onlyA, both], ["no-next"], [onlyB]],
            [["not-carried"], [both], [], [both]], [["not-carried"], [], ["not-carried"], []]])
            assert.deepEqual(problemsOf(warnings(...given), untolerated), { warnings: warnings(...codes), losses });
    },

    sentences_that_differ_in_one_name_are_joined() {
        const names = new Set(["db1", "db2", "db3", "main", "jobs", "main@db1", "main@db2"]);
        for (const [texts, lines] of [
            [["db1 is down: db1 is off", "db2 is down: db2 is off", "db3 is down: db3 is off"],
                ["db1 is down: db1 is off. The same applies to db2 and db3."]],
            [["commits wait for main@db1, which hangs", "commits wait for main@db2, which hangs"],
                ["Commits wait for main@db1, which hangs. The same applies to main@db2."]],
            [["main fails on db1", "jobs fails on db2", "main fails on db3", "jobs fails on db1"],
                ["main fails on db1. The same applies to db3.", "jobs fails on db2.", "jobs fails on db1."]],
            [["main lags by 5 s", "main lags by 6 s", "main lags by 6 s"], ["main lags by 5 s.", "main lags by 6 s."]],
            [["holdfastd is old", "wal_level is low"], ["holdfastd is old.", "wal_level is low."]]])
            assert.deepEqual(sentences(texts, names), lines);
    },

    a_standby_is_not_shown_as_a_fault() {
        const other_site = { addresses: ["10.9.0.1"], streams: false, lag: { bytes: null, ms: null } };
        const standby = { name: "orders", wanted: true, primary: null, members: [],
            copy: { role: "copy", standby: true, other_site } };
        assert.equal(sayRole(standby), "standby of the other site");
        assert.equal(saySite(standby), "other site: not replicating");
        assert.equal(saySite({ copy: { role: "primary", other_site } }), "other site: not replicating");
        assert.equal(saySite({ copy: { role: "primary", other_site: null } }), "");
        assert.match(memberDetail({ role: "replica", state: "streaming", standby_leader: true }),
            /^streaming · standby leader/);
    },

    csv_has_no_formula() {
        const cells = [["=1+1", "'=1+1"], ["+1", "'+1"], ["-1", "'-1"], ["@SUM(A1)", "'@SUM(A1)"], [" =1", "' =1"],
            ["a;=1", "a;'=1"], ["a\n=1", "a\n'=1"], ["＝1", "'＝1"], ['say "a", b', 'say ""a"", b'],
            ["a-b = c", "a-b = c"]];
        for (const [text, written] of cells)
            assert.equal(csv([[text, 7, null]]), `\ufeff"${written}",7,\r\n`);
    },
};
