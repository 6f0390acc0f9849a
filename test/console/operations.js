// Secrets, replicas, backups, patch runs, maintenance mode, load and availability.

import assert from "node:assert/strict";
import { confirm, downloaded, go, LAPTOP, PHONE, press, runsOn, sees } from "./browser.js";
import { api, apply, ask, asUser, attempt, instance, NODES, run, status, until, YAML } from "./lab.js";

const LAYOUTS = { sizes: [PHONE, LAPTOP], schemes: ["light", "dark"] };
const DAY_MS = 86_400_000;
const DATA = "/var/lib/postgresql/orders";
const SPARE_DISK = "/dev/disk/by-id/wwn-0x6001405a11ce00000000000000000003";

const card = (page, name) => page.getByRole("region", { name, exact: true });
const exported = async () => (await api({ verb: "export" })).text;
const sql = (node, host, statement) => run(node, ["psql", "-h", host, "-U", "postgres", "-Atc", statement]);

/** Replaces the node's responses to one verb. */
function answerWith(page, verb, make) {
    return page.route(`**/api/v1/${verb}`, async route => {
        const data = await make(route.request().postDataJSON());
        await route.fulfill({ json: data ? { ok: true, data } : { ok: false, error: { code: "bad-request" } } });
    });
}

/** The "planned" column of the instance's exported outages. */
async function outages(page, name) {
    await go(page, "Availability");
    return (await downloaded(page, "Export CSV")).replaceAll('"', "").split("\r\n").map(line => line.split(","))
        .filter(cells => cells[0] === name).map(cells => cells[4]);
}

export default {
    async secrets_are_masked_and_kept(browser) {
        const routingKey = "sesame1".padEnd(32, "0");
        await apply(YAML.replace("jobs.state}", 'jobs.state, fake: "password=sesame1"}')
            + `alerts: {webhook: "http://127.0.0.1:9/", format: pagerduty, routing_key: ${routingKey}}\n`);
        const { version } = await api({ verb: "export" });
        const page = await browser.login(), editor = page.locator("textarea");
        const expectMasked = async () => assert.doesNotMatch(await page.content(), /sesame1/);
        const edit = async (from, to) => {
            await press(page, "Edit the configuration");
            await editor.fill((await editor.inputValue()).replace(from, to));
            await press(page, "Review the change");
            await sees(page, "What changes");
            await expectMasked();
            await confirm(page, "Apply");
            await sees(page, `Version ${(await api({ verb: "export" })).version}, active`);
        };
        await go(page, "Configuration");
        await press(page, "Show secrets");
        await sees(page, "sesame1");
        await press(page, "Hide secrets");
        await expectMasked();
        assert.doesNotMatch(await downloaded(page, "Download"), /sesame1/);
        await edit("12GiB", "11GiB");
        assert.match(await exported(), /password=sesame1[^]*11GiB/);
        assert((await exported()).includes(routingKey));
        await edit(/(?<=fake: "?)\(hidden\)/, "password=sesame2");
        assert.match(await exported(), /sesame2/);
        await page.getByRole("link", { name: `Version ${version}`, exact: true }).click();
        await press(page, `Roll back to version ${version}`);
        await expectMasked();
        await confirm(page, "Roll back");
        assert.match(await exported(), /password=sesame1/);
    },

    async a_month_of_data(browser) {
        const page = await browser.login(), real = await status("db1"), now = real.time_ms;
        const outage = (days, kind, code, outage_ms) => [
            { instance: "main", kind, time_ms: now - days * DAY_MS, reason: { code, text: code } },
            { instance: "main", kind: "phase", time_ms: now - days * DAY_MS + outage_ms, outage_ms,
                planned: kind === "stop" }];
        await answerWith(page, "history", ({ before }) => ({ complete_since_ms: now - 20 * DAY_MS,
            before: before ? null : 7,
            records: before ? outage(15.5, "assign", "node-lost", 1_700_000)
                : outage(3.5, "stop", "drained", 28_000) }));
        await answerWith(page, "demand", () => ({ instances: [{ rows: Array.from({ length: 120 }, (_, n) =>
            ({ start_ms: now - (119 - n) * 60_000, cpu_milli: n < 50 || n > 60 ? { p95: n % 40 * 50 } : null })) }] }));
        await answerWith(page, "marks", () => ({ marks: [] }));
        const ranges = [5, 2].map(days => ({ from_ms: now - days * DAY_MS, to_ms: now - (days - 1) * DAY_MS }));
        const backup = { way: "folder", ranges, base_ms: now - 2 * DAY_MS, shipped_ms: now, lag_ms: 600_000,
            verified_ms: now, bases: 5 };
        await answerWith(page, "status", () => ({ ...real, shipping: { keep_ms: 7 * DAY_MS, instances: [
            { ...backup, name: "main" }, { ...backup, name: "restored", base_ms: now }, { ...backup, name: "msgbox",
                damaged: [{ file: "base.tar", problem: "is missing" }] }] } }));
        await page.reload();
        assert.deepEqual(await outages(page, "main"), ["false", "true"]);
        await sees(card(page, "main"), "99.900");
        assert.equal(await card(page, "main").locator(".days .none").count(), 10);
        await browser.examine(page, "availability", LAYOUTS);
        await go(page, "Load");
        assert.equal((await card(page, "CPU").locator(".trace").first().getAttribute("d")).match(/M/g).length, 2);
        await browser.examine(page, "load", LAYOUTS);
        await go(page, "Backups");
        for (const [name, end] of [["main", now - backup.lag_ms], ["restored", ranges[1].to_ms]]) {
            assert.deepEqual((await card(page, name).locator(".range b").allTextContents()).map(Date.parse),
                [ranges[0].from_ms + 999, ranges[0].to_ms, ranges[1].from_ms + 999, end].map(ms => ms - ms % 1000));
            assert.equal(await card(page, name).locator(".range .bar").count(), 2);
        }
        await card(page, "msgbox").locator(".badge.bad").waitFor();
        assert.equal(await card(page, "msgbox").locator(".range").count(), 0);
        await browser.examine(page, "backups", LAYOUTS);
    },

    async an_older_daemon(browser) {
        const page = await browser.login(), real = await status("db1");
        await answerWith(page, "status", () => JSON.parse(JSON.stringify(real,
            (key, value) => /^(maintenance|pending_restart|health|members|copy)$/.test(key) ? undefined : value)));
        await answerWith(page, "history", fields => !fields.since_s && api({ verb: "history", ...fields }));
        await answerWith(page, "export", () => ({ text: "password: sesame", version: 1, present: 1 }));
        await page.reload();
        for (const [screen, title] of [["Availability", "main"], ["Load", "CPU"], ["Maintenance", "Patch run"]]) {
            await go(page, screen);
            await card(page, title).waitFor();
        }
        assert.equal(await card(page, "Maintenance mode").getByRole("button").count(), 0);
        await answerWith(page, "operations", () => null);
        await go(page, "Operations");
        await sees(page, "does not list operations");
        await go(page, "Configuration");
        await sees(page, "Show secrets");
        assert.doesNotMatch(await page.content(), /sesame/);
    },

    async patch_controls(browser) {
        const page = await browser.login();
        const hour = Number(await run("db1", ["date", "+%H"])), at = n => `${(hour + n) % 24}:00`.padStart(5, "0");
        await run("db1", ["holdfast", "api"], `${JSON.stringify({ verb: "patch-start", commands: "true",
            reboot: "never", window: `${at(3)}-${at(4)}` })}\n`);
        try {
            await page.getByRole("link", { name: "Details" }).click();
            for (const [word, expected] of [["Pause", "paused"], ["Resume", "running"], ["Abort", "aborted"]]) {
                await press(page, `${word} the patch run`);
                await confirm(page, word);
                const { state, paused } = await api({ verb: "patch" });
                assert.equal(paused ? "paused" : state, expected);
            }
            await browser.examine(page, "patch", LAYOUTS);
        } finally {
            await api({ verb: "patch-abort" });
        }
    },

    async maintenance_mode(browser) {
        const page = await browser.login("otto");
        try {
            for (const target of ["main", "the cluster"]) {
                await go(page, "Maintenance");
                await press(page, `Start maintenance for ${target}`);
                await sees(page.getByRole("dialog"), "does not fail over");
                await confirm(page, "Start maintenance");
                assert.equal((await instance("jobs")).maintenance, target !== "main");
                await go(page, "Overview");
                await page.locator("[data-instance=main] th .badge.warn").waitFor();
                await browser.examine(page, "overview-in-maintenance");
                await press(page, "Move main");
                await sees(page.getByRole("dialog"), "main is in maintenance mode");
                await press(page, "Cancel");
                await page.getByRole("link", { name: "Details" }).click();
                await browser.examine(page, `maintenance-${target.replace(" ", "-")}`, LAYOUTS);
                await press(page, `End maintenance for ${target}`);
                await confirm(page, "End maintenance");
                await until("maintenance has ended", async () => !(await instance("main")).maintenance);
            }
        } finally {
            await api({ verb: "maintenance-off" });
        }
    },

    async members_and_backups(browser) {
        for (const node of NODES)
            await run(node, `rm -rf ${DATA} ${DATA}.*; mkdir -p /mnt/backup; mount -t tmpfs -o mode=755 - /mnt/backup`);
        await ask("database", "db1", DATA);
        await apply(`${YAML}  orders:\n    engine: {type: postgresql, data: ${DATA}, port: 5440}\n`
            + "    storage: replicated\n    address: 10.77.0.104\n    ship: folder\nshipping: {folder: /mnt/backup}\n");
        const ready = () => until("both replicas are synchronized", async () => (await instance("orders"))
            .members.filter(one => one.synchronized && one.state === "streaming").length === 2);
        await ready();
        const page = await browser.login();
        await go(page, "Backups");
        await until("a restore point exists", () => api({ verb: "mark", mark: "before-release" }, "db1"));
        await sees(page, "before-release");
        await card(page, "orders").locator(".badge.good").waitFor();
        await card(page, "orders").locator(".range").waitFor();
        await browser.examine(page, "backups-live");

        await press(page, "Back up orders");
        await press(page.getByRole("dialog"), "Back up");
        await page.getByRole("region", { name: "backup of orders" }).locator("header .badge.good").waitFor();
        await page.getByRole("link", { name: "Show orders" }).click();
        await press(page, "Restart orders");
        await press(page.getByRole("dialog"), "Restart");
        await page.getByRole("region", { name: "restart of orders" }).locator("header .badge.good").waitFor();
        await browser.examine(page, "operations-live");
        await ready();
        await run("db2", ["touch", `${DATA}/before-rebuild`]);
        await page.getByRole("link", { name: "Show orders" }).first().click();
        await press(page, "Rebuild orders@db2");
        await press(page.getByRole("dialog"), "Rebuild");
        await until("the data is discarded",
            async () => (await attempt("db2", ["test", "-e", `${DATA}/before-rebuild`])).rc);
        await ready();

        await go(page, "Overview");
        const onMember = (node, statement) => run(node, asUser("postgres", "psql", "-h", `/run/holdfast/orders@${node}`,
            "-p", "5440", "-c", statement));
        await press(page, "Switch over to orders@db3");
        await sees(page.getByRole("dialog"), "What clients will notice");
        await onMember("db3", "SELECT pg_wal_replay_pause()");
        await onMember("db1", "CREATE TABLE unapplied ()");
        await sees(page.getByRole("dialog"), "WAL replay is paused");
        await page.locator("[data-member='orders@db3'] .badge.warn").getByText("replica").waitFor();
        await page.locator("[data-member='orders@db2'] .badge.good").waitFor();
        const behind = page.getByRole("dialog").getByText("orders@db3 is behind");
        await behind.waitFor();
        await browser.examine(page, "switchover-with-lag");
        await onMember("db3", "SELECT pg_wal_replay_resume()");
        await behind.waitFor({ state: "detached" });
        await confirm(page, "Switch over");
        await runsOn(page, "orders", "db3");
        await ready();
        await page.locator("[data-instance=orders] + [data-member='orders@db1'] button").waitFor();
        await browser.examine(page, "members", LAYOUTS);
        assert.deepEqual(await outages(page, "orders"), ["true", "true"], "the restart and the switchover");
        await run("db3", `kill -KILL $(head -1 ${DATA}/postmaster.pid)`);
        await card(page, "orders").locator(".days .bad").waitFor();
        await ready();
        assert.deepEqual(await outages(page, "orders"), ["true", "true", "false"]);
        await browser.examine(page, "availability-live");

        await api({ verb: "maintenance-on", instance: "orders" });
        try {
            await go(page, "Overview");
            await press(page, `Drain ${(await instance("orders")).members.find(one => one.role === "replica").node}`);
            await sees(page.getByRole("dialog"), "orders is in maintenance mode");
        } finally {
            await api({ verb: "maintenance-off" });
        }
    },

    async replica_lag_and_switchover(browser) {
        for (const node of NODES)
            await run(node, "umask 077; printf 'postgres\\nunused\\n' >/etc/holdfast/copies.login");
        await run("db2", "echo 'host replication all 10.77.0.0/24 trust' >>/srv/main/data/pg_hba.conf");
        await sql("db2", "10.77.0.102", "SELECT pg_reload_conf()");
        await run("db3", ["mkfs.ext4", "-qF", SPARE_DISK]);
        await apply(YAML.replace("  main:\n", "$&    copies: {credentials: /etc/holdfast/copies.login}\n")
            + "  standby:\n    engine: {type: postgresql, version: 15, data: /srv/standby/data, follows: main}\n"
            + `    disks: [{device: ${SPARE_DISK}, mount: /srv/standby}]\n    address: 10.77.0.103\n`);
        const ready = name => until(`${name} is synchronized`, async () => {
            const { copy } = await instance(name);
            return copy.safe && copy.streams && !copy.lag?.apply_bytes;
        });
        await ready("standby");
        const page = await browser.login();
        await sql("db2", "10.77.0.103", "SELECT pg_wal_replay_pause()");
        await sql("db2", "10.77.0.102", "SELECT pg_logical_emit_message(true, 'test', repeat('x', 3000000))");
        await sees(page.locator("[data-instance=main] + .replica[data-instance=standby]"), /lag.*MiB/);
        await browser.examine(page, "replica", LAYOUTS);
        await press(page, "Switch over to standby");
        await sees(page.getByRole("dialog"), "standby is behind");
        await press(page, "Cancel");
        await go(page, "Load");
        await page.getByLabel("Instance").selectOption("main");
        await until("the lag is stored", async () => (await api({ verb: "demand", instance: "standby" },
            (await instance("standby")).owner)).instances[0]?.rows.some(row => row.lag_bytes?.max > 1 << 20));
        await sees(card(page, "Replication backlog").locator(".keys"), /standby.*MiB/);
        await browser.examine(page, "load-live");
        await sql("db2", "10.77.0.103", "SELECT pg_wal_replay_resume()");

        const before = await outages(page, "main");
        await go(page, "Overview");
        for (const [replica, primary] of [["standby", "main"], ["main", "standby"]]) {
            await ready(replica);
            await press(page, `Switch over to ${replica}`);
            await browser.examine(page, "switchover");
            await confirm(page, "Switch over");
            await page.locator(`[data-instance=${replica}] + .replica[data-instance=${primary}]`).waitFor();
        }
        assert.deepEqual(await outages(page, "main"), [...before, "true", "true"]);
    },
};
