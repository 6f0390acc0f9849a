// Each screen tells what the command line tells; in every size, in light and dark, and by the keyboard alone.

import assert from "node:assert/strict";
import { downloaded, expectBanner, expectOnce, focusIsOn, go, green, LAPTOP, PHONE, press, runsOn, says, sees, tabTo,
    WALL, wouldGoTo } from "./browser.js";
import { api, apply, HOME, instance, status, YAML } from "./lab.js";

const EVERY_WAY = { sizes: [PHONE, LAPTOP, WALL], schemes: ["light", "dark"] };
const PICTURE_BYTES_MOST = 200_000;

export default {
    async now(browser) {
        const page = await browser.login();
        const foreign = [];
        page.on("request", request => /^https:\/\/10\.77\.0\.1[123]:5412\//.test(request.url())
            || foreign.push(request.url()));
        await page.reload();
        await says(page, "Protected");
        for (const size of [PHONE, LAPTOP]) {
            await page.setViewportSize(size);
            for (const { name, next } of (await status()).instances) {
                await runsOn(page, name, HOME[name]);
                await wouldGoTo(page, name, next);
            }
        }
        assert.notDeepEqual(await green(page), []);
        assert.deepEqual(foreign, [], "nothing is loaded from elsewhere");
        await browser.examine(page, "now", EVERY_WAY);

        await api({ verb: "move", instance: "main", node: "db3", follow: true });
        await runsOn(page, "main", "db3");
        await press(page, "db3");
        assert.deepEqual(await page.locator("[data-instance] th a").allTextContents(), ["main"]);
    },

    /** With --pictures it is readme.png there, which is docs/console.png. */
    async picture_for_the_readme(browser) {
        if (browser.pictures)   // the waits that it shows are then those of the default timings
            await apply(YAML.replace(/^timings:.*/m, "timings: {patience: 0s}"));
        const page = await browser.login("anna", "db1", { viewport: { width: 1240, height: 720 } });
        await says(page, "Protected");
        if (browser.pictures)
            await page.getByText(/^next · (\d+.ms|[01]\.\d.s)/).nth(1).waitFor();
        const picture = await page.screenshot(browser.pictures ? { path: `${browser.pictures}/readme.png` } : {});
        assert(picture.length < PICTURE_BYTES_MOST, `${picture.length} bytes`);
    },

    /** States that take long to bring about, put into the node's answer. */
    async tiles_tell_all(browser) {
        const page = await browser.login();
        await page.route("**/api/v1/status", async route => {
            const json = { ok: true, data: await status("db1") }, { nodes, instances } = json.data;
            Object.assign(nodes[2], { state: "down", quarantined: true });
            instances.forEach(one => one.demand = { counts: null });
            nodes[0].capacity.used = { cpu_milli: 1340, memory_bytes: 3 * 2 ** 30 };
            await route.fulfill({ json: { ...json, self: { name: "db1", state: "member" } } });
        });
        await page.reload();
        await sees(page.locator("[data-node=db3]"), "quarantined");
        await sees(page.locator("[data-node=db3]"), "down");
        for (const node of ["db1", "db2"])
            assert.deepEqual(await page.locator(`[data-node=${node}] .meters p`).allTextContents(),
                ["CPU: demand not measured yet", "Memory: demand not measured yet"]);
        await page.unrouteAll({ behavior: "wait" });
    },

    async waiting_and_guesses_are_shown(browser) {
        const page = await browser.login();
        await page.route("**/api/v1/status", async route => {
            const data = await status("db1"), named = name => data.instances.find(one => one.name === name);
            named("msgbox").awaited = { text: "db1 is silent for a while" };
            data.health = named("msgbox").health = { severity: "critical", code: null };
            Object.assign(named("main"), { recovery_ms: 3400, recovery_assumed: true });
            await route.fulfill({ json: { ok: true, data, self: { name: "db1", state: "member" } } });
        });
        await page.reload();
        await says(page, "Waiting");
        await sees(page, "msgbox: db1 is silent for a while");
        await sees(page.locator("[data-instance=msgbox]"), "its node is not responding");
        await sees(page.locator("[data-instance=main]"), "(assumed)");
        await page.unrouteAll({ behavior: "wait" });
    },

    async headline_follows_the_daemons_verdict(browser) {
        const page = await browser.login();
        for (const [code, severity, tone] of [["commits-wait", "critical", "bad"],
            ["shipping-fails", "warning", "warn"]]) {
            const data = await status("db1");
            data.health = data.instances[0].health = { severity, code };
            data.warnings = [{ code, severity, text: `text of ${code}`, instance: data.instances[0].name }];
            await page.route("**/api/v1/status", route => route.fulfill({ json: { ok: true, data } }));
            await page.reload();
            await sees(page.locator(`.headline.${tone}`), `Text of ${code}`);
            await page.locator(`[data-instance=${data.instances[0].name}] .badge.${tone}`).waitFor();
            await page.unrouteAll({ behavior: "wait" });
        }
    },

    async banner_leads_with_the_newest_event(browser) {
        const page = await browser.login(), real = await status("db1"), hour = 3_600_000;
        const show = async (ageMs, downSinceMs, patterns) => {
            const data = structuredClone(real), since_ms = real.time_ms - downSinceMs, time_ms = real.time_ms - ageMs;
            data.last = { instance: "main", time_ms, text: "main failed over db3 -> db2",
                planned: false, outage_ms: 2500, reason: { code: "node-lost", text: "db3 stopped responding" } };
            data.health = { severity: downSinceMs ? "warning" : "ok" };
            data.warnings = downSinceMs ? [{ code: "node-down", text: "db3 is down: it has no power" }] : [];
            Object.assign(data.nodes[2], downSinceMs && { state: "down", since_ms });
            const history = { records: [
                { instance: "main", kind: "assign", from: "db3", node: "db2", planned: false, time_ms },
                { instance: "main", kind: "phase", outage_ms: 2500, time_ms }] };
            await page.route("**/api/v1/status", route => route.fulfill({ json: { ok: true, data } }));
            await page.route("**/api/v1/history", route => route.fulfill({ json: { ok: true, data: history } }));
            await page.reload();
            await expectBanner(page, patterns);
            await page.unrouteAll({ behavior: "wait" });
        };
        const failover = [/^main failed over from db3 to db2$/, /^main came online on db2 .*outage of 2\.5.s\.$/];
        const footnote = /^main failed over from db3 to db2 .* ago; down for 2\.5.s$/;
        await show(hour / 2, 0, [...failover, /^Reason: db3 stopped responding\.$/, /^All instances are available/]);
        await show(2 * hour, 0, [/^All instances are available/, footnote]);
        await show(2 * hour, 3 * hour, [...failover, /^db3 is down: it has no power\.$/, /^What to do$/]);
        await show(hour / 2, hour / 4, [/^db3 is down$/, /^It has no power\.$/, /^What to do$/, footnote]);
    },

    async advice_shows_commands_as_code(browser) {
        const page = await browser.login(), data = await status("db1");
        data.warnings = [{ code: "x", text: "a table has no key", severity: "warning",
            hint: "Try `<blink>a</blink> -b`. Alter `db`.`t`, or run: holdfast why main. Otherwise: wait" }];
        await page.route("**/api/v1/status", route => route.fulfill({ json: { ok: true, data } }));
        await go(page, "Warnings");
        await page.reload();
        await sees(page, "Try <blink>a</blink> -b. Alter `db`.`t`, or run: holdfast why main. Otherwise: wait");
        assert.deepEqual(await page.locator(".remedy code").allTextContents(),
            ["<blink>a</blink> -b", "holdfast why main"]);
        await page.unrouteAll({ behavior: "wait" });
    },

    async plan_and_amber(browser) {
        const page = await browser.login();
        await go(page, "Plan");
        await sees(page, "Failure tolerance is sufficient");
        const detail = page.getByRole("region", { name: "Expected effect" });
        await press(page, "db1 and db2: no quorum");
        await sees(detail, "If db1 and db2 fail, quorum is lost");
        await press(page, "db1: tolerated");
        await detail.getByRole("listitem").filter({ hasText: /msgbox.*db1.*db3/ }).waitFor();
        await sees(detail, "Resulting node load");
        assert.equal(await page.locator(".losses button").count(), 6, "three nodes, three pairs");
        await browser.examine(page, "plan", EVERY_WAY);

        await apply(YAML.replace("memory: 64GiB}, role: passive", "memory: 16GiB}, role: passive")
            .replace("cpu: 8, memory: 32GiB", "cpu: 8, memory: 48GiB"));
        await says(page, "At risk");
        await sees(page, "Failure tolerance is insufficient");
        await sees(page, "What would help");
        const { losses } = await api({ verb: "plan", singles: true });
        const failing = losses.filter(loss => !loss.carried);
        assert(failing.length);
        await go(page, "Overview");
        for (const { lost, left_out: [{ instance: name }] } of failing) {
            const risk = new RegExp(`If ${lost[0]} fails, .*${name}|${name} has no node to fail over to`);
            await sees(page.locator(".headline.warn"), risk);
            await expectOnce(page, risk);
        }
        await sees(page.locator(`[data-instance=${failing[0].left_out[0].instance}]`), "no failover if");
        await browser.examine(page, "amber", { schemes: ["light", "dark"] });
    },

    async why_and_history(browser) {
        await api({ verb: "move", instance: "msgbox", node: "db3", follow: true });
        const page = await browser.login();
        await page.getByRole("link", { name: "msgbox", exact: true }).click();
        await sees(page, "msgbox runs on db3");
        const { timeline } = await api({ verb: "why", instance: "msgbox" });
        assert(timeline.length > 4);
        assert.deepEqual(await page.getByRole("region", { name: "Timeline" }).locator(".what").allTextContents(),
            timeline.map(step => step.text));
        assert(await page.evaluate(() => [...document.querySelectorAll("#page *")]
            .every(one => getComputedStyle(one).fontVariantLigatures === "none")), "0x6001 is drawn as it is");
        await browser.examine(page, "why", EVERY_WAY);
        await page.getByLabel("Instance").selectOption("jobs");
        await sees(page.getByRole("region", { name: "Node eligibility" }),
            (await api({ verb: "why", instance: "jobs" })).nodes[2].reason.text);

        await go(page, "History");
        await sees(page, "db3 takes over from db1");
        await browser.examine(page, "history", EVERY_WAY);
        const { records } = await api({ verb: "history", count: 512 });
        const exported = async () => JSON.parse(await downloaded(page, "Export JSON")).reverse();
        await page.getByRole("combobox", { name: "Instance" }).selectOption("msgbox");
        assert.deepEqual(await exported(), records.filter(one => one.instance === "msgbox"));
        await page.getByRole("combobox", { name: "Show" }).selectOption("commands");
        assert.deepEqual(await exported(), records.filter(one => one.instance === "msgbox" && one.by));
        await page.getByRole("combobox", { name: "Show" }).selectOption("everything");
        await page.getByRole("searchbox").fill("STOPPING msgbox");
        const found = records.filter(one => one.instance === "msgbox" && one.text.includes("stopping"));
        assert.equal(await page.locator(".record").count(), found.length);
        assert.equal((await downloaded(page, "Export CSV")).trimEnd().split("\r\n").length, 1 + found.length);
    },

    async keyboard_alone(browser) {
        const page = await browser.login("otto"), { keyboard } = page, dialog = page.getByRole("dialog");
        const focused = () => page.evaluate(() => document.activeElement.ariaLabel);
        await says(page, "Protected");
        await tabTo(page, "Plan");
        await keyboard.press("Enter");
        await sees(page, "Failure tolerance is sufficient");
        await tabTo(page, "db1: tolerated");
        await keyboard.press("ArrowDown");
        await sees(page, "If db1 and db2 fail");
        await tabTo(page, "Move main");
        await keyboard.press("ArrowRight");
        await keyboard.press("Enter");
        await sees(dialog, "reports moves from db2 to db3");
        await keyboard.press("Escape");
        await dialog.waitFor({ state: "hidden" });
        assert.equal(await focused(), "Move reports", "the focus is back where it was");

        await keyboard.press("Space");
        await sees(dialog, "reports moves from db2 to db3");
        await dialog.getByRole("combobox").focus();
        await keyboard.press("ArrowUp");
        await sees(dialog, "reports moves from db2 to db1");
        await tabTo(page, "Move");
        await keyboard.press("Enter");
        await sees(dialog, "Done");
        await keyboard.press("Enter");
        await dialog.waitFor({ state: "hidden" });
        assert.equal((await instance("reports")).owner, "db1");
        await page.getByRole("group", { name: "On db1" }).getByText("reports").waitFor();
        await focusIsOn(page, "Move reports");
    },
};
