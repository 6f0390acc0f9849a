// The availability calculation, on histories that would take weeks to produce.

import assert from "node:assert/strict";
import { availabilityOf, percentage } from "../../console/model/availability.js";

const PERIOD = { from: 1000, to: 9000 };
const event = (time_ms, kind, code, more) => ({ time_ms, kind, instance: "a", reason: code && { code }, ...more });
const online = (time_ms, outage_ms, planned, more) => event(time_ms, "phase", null, { outage_ms, planned, ...more });

function check(records, now, upMs, outages) {
    const report = availabilityOf({ name: "a", phase: "online", since_ms: 1, generation: 1, ...now }, records, PERIOD);
    assert.deepEqual(report.outages.map(one => [one.from, one.to, one.cause?.code,
        ...["planned", "ongoing"].filter(flag => one[flag]), ...one.exact ? [] : ["inexact"]].join(" ")), outages);
    assert.equal(report.upMs, upMs);
}

export default {
    availability_counts_outages() {
        check([event(2000, "assign", "node-lost"), online(2100, 150, false), event(3000, "stop", "requested-move"),
            event(3010, "assign", "requested-move"), online(3050, 50, true)], {},
        7800, ["1950 2100 node-lost", "3000 3050 requested-move planned"]);
        check([event(2000, "stop", "requested-offline"), event(5000, "assign", "requested-online"),
            online(5100, 100, true)], {}, 4900, ["2000 5100 requested-offline planned"]);
        check([event(2000, "stop", "requested-move"), event(2100, "phase", "mount-failed"), online(2500, 500, false)],
            {}, 7500, ["2000 2500 requested-move"]);
        check([event(8000, "cleared", "node-lost")], { phase: "stranded" }, 7000, ["8000 9000 node-lost ongoing"]);
        check([], { phase: "stranded", reason: { code: "no-room" } }, 0, ["1000 9000 no-room ongoing"]);
        check([event(2000, "assign", "retry"), online(2100, 1600, false)], {}, 6900, ["1000 2100 retry"]);
        check([event(2000, "phase", "waits-power"), event(2400, "assign", "node-lost"), online(2500, 500, false)], {},
            7500, ["2000 2500 node-lost"]);
        assert.equal(parseFloat(percentage(1e9, 1)), 99.999);
    },

    availability_needs_evidence() {
        check([], {}, 8000, []);
        check([], { since_ms: 6000 }, 3000, []);
        check([event(5000, "assign", "first-start", { planned: true }), online(5100, 100, true)], {}, 3900, []);
        check([event(5000, "stop", "adopted"), online(5100, 100, true)], {}, 3900, []);
        check([online(2000, 0, true), event(7000, "cleared", "cold-start"), online(7100, 0, false)], {},
            1900, ["7000 7100 cold-start inexact"]);
        check([], { health: { severity: "critical", code: "commits-wait" } },
            0, ["9000 9000 commits-wait ongoing inexact"]);
        const mode = (ms, word) => event(ms, "maintenance", `maintenance-${word}`);
        check([mode(2000, "off"), mode(3000, "on"), mode(4000, "off"), mode(8000, "on")], { maintenance: true },
            5000, []);
        check([mode(3000, "on"), { ...mode(4000, "off"), instance: null }, mode(6000, "off")], {}, 7000, []);
        check([], { maintenance: true }, 0, []);
    },

    availability_includes_detection_and_blocked_commits() {
        check([event(3000, "stop", "node-lost"), online(3200, 1800, false, { blocked_ms: 500 })], {}, 6200,
            ["1900 3700 node-lost"]);
    },

    availability_follows_the_primary() {
        const b = { instance: "b" };
        check([event(2000, "restart", "engine-exited", b), online(2500, 500, false, b),
            event(3000, "stop", "disk-lost"), event(3100, "copy", "promoted", { ...b, promotion: { replaces: "a" } }),
            online(3200, 200, false, b), event(4000, "assign", "retry"), online(5000, 2000, false)], { name: "b" },
        7800, ["3000 3200 disk-lost"]);
    },
};
