// When things fail, the page goes on through another node or says that it cannot; it is never green by mistake.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:tls";
import { confirm, expectBanner, expectOnce, go, green, LAPTOP, PHONE, press, runsOn, says, sees, wouldGoTo }
    from "./browser.js";
import { api, apply, ask, instance, run, YAML } from "./lab.js";

const BOTH = { sizes: [PHONE, LAPTOP], schemes: ["light", "dark"] };
/** In the banner while db1 is down. */
export const ONE_NODE_DOWN = [/^db1 is down: /,
    /^One more node failure would stop all instances: 2 of 3 votes/];

/** The hash of the key that the console at this address presents. */
async function keyOf(host) {
    const socket = connect({ host, port: 5412, rejectUnauthorized: false });
    await once(socket, "secureConnect");
    const { publicKey } = socket.getPeerX509Certificate();
    socket.destroy();
    return createHash("sha256").update(publicKey.export({ type: "spki", format: "der" })).digest("base64");
}

/** Logged in through db1, and it has found the others. */
export async function ready(browser) {
    const page = await browser.login("otto");
    await says(page, "Protected");
    await page.waitForFunction(() => performance.getEntriesByName("https://10.77.0.12:5412/api/v1/peers").length);
    return page;
}

async function expectNothingGreen(page) {
    assert.deepEqual(await green(page), []);
    assert(!(await page.title()).includes("Protected"));
    assert.equal(await page.locator(".acts button:enabled").count(), 0, "no action is offered");
}

/** Overview and Warnings name the failed node, and then the risk to quorum. */
export async function expectCauseThenRisk(page) {
    const risk = /quorum is lost|quorum requires|no quorum/;
    await expectOnce(page, /failed over/, /db1 is down|db1 is not responding/, risk, /now connected to/);
    await go(page, "Warnings");
    await expectOnce(page, /db1 is down|db1 is not responding/, risk);
    await go(page, "Overview");
}

export default {
    async certificates_that_are_not_trusted(browser) {
        const page = await browser.login("otto", "db1", { trusts: await keyOf("10.77.0.11") });
        await sees(page, "If db1 fails, this page will lose its connection");
        assert.equal(await page.getByRole("alert").getByRole("link", { name: "db3" }).getAttribute("href"),
            "https://10.77.0.13:5412/liveness");
        await says(page, "Protected");
        await browser.examine(page, "untrusted", BOTH);
        await run("db1", "systemctl stop holdfast-web");
        await sees(page, "The connection is lost");
        await expectNothingGreen(page);
        await browser.examine(page, "lost", BOTH);
        await run("db1", "systemctl start holdfast-web");
        await says(page, "Protected");
    },

    async daemon_gone_or_hanging(browser) {
        const page = await ready(browser);
        assert.equal(await page.getByRole("alert").textContent(), "");
        await run("db1", "systemctl stop holdfastd");
        await sees(page, /now connected to db[23]\. Do not reload: its URL points to db1/);
        await run("db1", "systemctl start holdfastd");
        await sees(page, "connected to db1");
        await says(page, "Protected");

        const hang = signal => run("db1", `kill -${signal} $(systemctl pid holdfast-web)`);
        await page.evaluate(() => new MutationObserver(() => {
            if (document.querySelector(".stale")
                && document.querySelector(".through").textContent === "waiting for db1")
                globalThis.overdue = document.title;
        }).observe(document.body, { subtree: true, characterData: true }));
        await hang("STOP");
        try {
            await sees(page, /now connected to db[23]\. Do not reload: its URL points to db1, which is not responding/);
            assert.match(await page.evaluate(() => globalThis.overdue), /^Unknown/, "said before it is given up");
        } finally {
            await hang("CONT");
        }
    },

    /** It has nothing to lose, so nobody switches it off. */
    async own_node_outside_of_the_cluster(browser) {
        const page = await browser.login("otto", "db3");
        await page.waitForFunction(() => performance.getEntriesByName("https://10.77.0.12:5412/api/v1/peers").length);
        await run("db3", "systemctl stop corosync");
        await sees(page, /now connected to db[12]\. Do not reload: its URL points to db3/);
        await says(page, "At risk");
    },

    async power_cut_of_the_node_that_serves_the_page(browser) {
        await apply(YAML.replace("preferred: [db1, db3]", "preferred: [db1, db2, db3]"));   // db2 has no room for it
        const page = await ready(browser);
        await wouldGoTo(page, "msgbox", "db3");
        await ask("off", "db1");
        await sees(page, /This page is now connected to db[23]/);
        await runsOn(page, "msgbox", "db3");
        await runsOn(page, "jobs", "db2");
        await sees(page.locator("[data-node=db1]"), "down");
        const online = /^(msgbox came online on db3|jobs came online on db2) .*after an outage of/;
        await expectBanner(page, [/^jobs and msgbox failed over from db1$/, online, online, ...ONE_NODE_DOWN,
            /^jobs has no node to fail over to/, /^What to do$/]);
        await expectCauseThenRisk(page);
        await sees(page.locator("[data-instance=msgbox]"), "no failover if db3 fails");
        await browser.examine(page, "failed-over", BOTH);

        const [tab] = await Promise.all([page.waitForEvent("popup"), page.getByText("Open the console of").click()]);
        await sees(tab, "otto (operate)");
        assert.match(tab.url(), /^https:\/\/10\.77\.0\.1[23]:5412\/#\/now$/);
        await tab.close();

        await page.locator(".headline").getByRole("link", { name: "msgbox", exact: true }).click();
        const { because, timeline } = await api({ verb: "why", instance: "msgbox" });
        await sees(page, because.text);
        const { rejected } = timeline.find(step => step.kind === "decided");
        assert(rejected.length);
        for (const { text } of rejected)
            await sees(page.getByRole("region", { name: "Node selection" }), text);
        await sees(page, "without service");
        await sees(page.getByRole("region", { name: "Node eligibility" }),
            "if db3 failed, quorum would be lost");
        await sees(page.getByRole("region", { name: "Timeline" }), "Fencing, ");
        await browser.examine(page, "failed-over-why");

        await go(page, "Overview");
        await press(page, "Take offline reports");
        await confirm(page, "Take offline");
        assert.equal((await instance("reports")).phase, "offline", "commands go through the other node, too");
        await ask("on", "db1");
        await sees(page, "connected to db1");

        await go(page, "History");
        await page.getByRole("searchbox").fill("failed over");
        await sees(page.locator(".record"), "db3 takes over from db1");
        await page.getByRole("searchbox").fill("db1 is up");
        await sees(page.locator(".record .what"), "db1 is up");
        await page.getByRole("combobox", { name: "Show" }).selectOption("commands");
        assert.equal(await page.locator(".record", { hasText: "db1 is up" }).count(), 0);
    },

    async no_quorum(browser) {
        const page = await ready(browser), alert = page.getByRole("alert");
        for (const node of ["db1", "db3"])
            await ask("off", node);
        await says(page, "No quorum");
        const banner = [/^db2 has no quorum$/, /^db2 cannot reach db1 and db3\. It has 1 of 3 votes/,
            /^The state shown/, /^What to do Start more nodes/, /now connected to db2\. Do not reload/];
        await expectBanner(page, banner);
        assert.equal(await page.locator(".headline, .note").count(), 1);
        await sees(alert.locator("code"), "corosync-quorumtool -s");
        await expectOnce(page, /no quorum/, /Start more nodes/);
        await expectNothingGreen(page);
        await browser.examine(page, "no-quorum", BOTH);
        await go(page, "Warnings");
        await expectBanner(page, banner);
        await expectOnce(page, /no quorum/, /Start more nodes/);
        await go(page, "Why");
        await sees(page, "Last known state of");
        await expectOnce(page, /no quorum/);
        await go(page, "Plan");
        await sees(page, "No node can provide this information now");
        await expectNothingGreen(page);

        await ask("on", "db1");
        await go(page, "History");
        await page.getByRole("combobox", { name: "Show" }).selectOption("failures");
        await sees(page.locator(".record", { hasText: "stopped on db2" }), "db2 lost quorum");
    },
};
