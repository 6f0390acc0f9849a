// Starting, following and aborting long operations, with a stub in place of holdfastd.

import assert from "node:assert/strict";
import { go, LAPTOP, PHONE, press, sees } from "./browser.js";
import { until } from "./lab.js";
import { withStubCluster } from "./large.js";

const LAYOUTS = { sizes: [PHONE, LAPTOP], schemes: ["light", "dark"] };
const MARKUP = `<img src=x onerror=alert(1)><blink>"a" &amp; 数据库`;
const YAML = `cluster: small
networks: {public: {subnet: 127.0.1.0/24}}
nodes: {n01: {public: 127.0.1.1}, n02: {public: 127.0.1.2}, n03: {public: 127.0.1.3}}
instances:
  orders: {engine: {type: service, unit: orders.service}, owners: {preferred: [n01, n02]}}
  jobs: {engine: {type: service, unit: jobs.service}, owners: {preferred: [n02, n03]}}
`;
const MEMBERS = ["primary", "replica", "kept"].map((role, n) => ({ name: `orders@n0${n + 1}`, node: `n0${n + 1}`,
    role, state: ["running", "streaming", "stopped"][n], synchronized: n === 1, lag: null }));

const card = (page, id) => page.getByRole("region", { name: `Operation ${id}:` });
const steps = (...states) => states.map((state, n) =>
    ({ state, text: ["building the new data", "replacing the data", "starting the instance"][n], commits: n === 1 }));
const operation = (id, kind, more) => ({ id, kind, instance: "orders", state: "running", by: "anna",
    begun_ms: 1e12, since_ms: 1e12 + 5000, committed: false, text: `${kind} of orders`, progress: null, detail: null,
    steps: steps("running", "pending", "pending"), ...more });

/** The test changes `cluster`, and finds the commands that the page has sent in `cluster.sent`. */
function withPage(browser, role, test) {
    const cluster = { operations: [], sent: [], loss: null };
    const answer = (request, data) => {
        if (request.verb === "status") {
            return { ...data, you: { name: "anna", role }, shipping: { instances: [{ name: "orders", bases: 0 }] },
                operations: cluster.operations.filter(one => one.state !== "done" && !one.reported),
                instances: data.instances.map(one => one.name === "orders" ? { ...one, members: MEMBERS } : one) };
        }
        if (request.verb === "why")
            return { ...data, what: `${request.instance} runs` };
        if (request.verb === "operations" && !request.follow)
            return { operations: cluster.operations, operation: cluster.operations[0] };
        if (request.dry_run)
            return { text: "The data will be discarded.", lose: cluster.loss };
        return /^(operation|recopy)/.test(request.verb) ? cluster.sent.push(request) && {} : data;
    };
    return withStubCluster(YAML, async link => {
        const page = await browser.open(link);
        await page.locator("[data-instance=orders]").getByRole("link").click();
        await test(page, page.getByRole("dialog"), cluster);
    }, answer);
}

async function expectSent(page, cluster, request) {
    await page.getByRole("dialog").waitFor({ state: "hidden" });
    assert.deepEqual(cluster.sent.splice(0), [request]);
}

export default {
    operations_are_started_and_followed: browser => withPage(browser, "operate", async (page, dialog, cluster) => {
        await press(page, "Back up orders");
        await press(dialog, "Back up");
        await expectSent(page, cluster, { verb: "operation-start", kind: "backup", instance: "orders" });
        await sees(page, "There are no operations yet");
        cluster.operations = [operation(2, "backup", { by: MARKUP }), operation(1, "restore")];
        for (const progress of ["10 MiB", MARKUP]) {
            Object.assign(cluster.operations[0], { progress, messages: [{ text: `said ${progress}` }] });
            await sees(card(page, 2).getByRole("list"), progress);
        }
        await sees(card(page, 2), `said ${MARKUP}`);
        await press(page, "Abort the restore of orders: requires the role administer");
        await press(dialog, "Cancel");
        await press(page, "Abort the backup of orders");
        await press(dialog, "Abort");
        await expectSent(page, cluster, { verb: "operation-abort", operation: 2 });

        Object.assign(cluster.operations[0], { state: "failed", detail: `failed: ${MARKUP}`,
            text: "the backup of orders failed", steps: steps("stopped", "pending") });
        Object.assign(cluster.operations[1], { committed: true, steps: steps("done", "running", "pending") });
        await sees(card(page, 2), `failed: ${MARKUP}`);
        await sees(card(page, 1), "has passed its point of no return");
        assert.equal(await card(page, 1).getByRole("button").count(), 0);
        assert.equal(await page.locator("img, blink").count(), 0);
        await press(page, "Acknowledge the failed backup of orders");
        await press(dialog, "Acknowledge");
        await expectSent(page, cluster, { verb: "operations", operation: 2, follow: true });
        await browser.examine(page, "operations", LAYOUTS);

        await go(page, "Overview");
        await sees(page, "restore of orders");
        await page.getByRole("link", { name: "jobs", exact: true }).click();
        await page.getByRole("button", { name: "Restart jobs" }).waitFor();
        assert.equal(await page.getByRole("button", { name: "Back up" }).count(), 0, "jobs has no ship");
        await press(page, "Restart jobs");
        await press(dialog, "Restart");
        await expectSent(page, cluster, { verb: "operation-start", kind: "restart", instance: "jobs" });
    }),

    operations_are_locked_for_a_viewer: browser => withPage(browser, "view", async (page, dialog, cluster) => {
        cluster.operations = [operation(1, "restart")];
        for (const [screen, name, role] of [["Why", "Back up orders", "operate"], ["Why", "Restart orders", "operate"],
            ["Why", "Rebuild orders@n02", "administer"], ["Backups", "Back up orders", "operate"],
            ["Operations", "Abort the restart of orders", "operate"]]) {
            if (screen !== "Why")
                await go(page, screen);
            await press(page, `${name}: requires the role ${role}`);
            assert.deepEqual(await dialog.getByRole("button").allTextContents(), ["Cancel"]);
            await press(dialog, "Cancel");
        }
        assert.deepEqual(cluster.sent, []);
    }),

    rebuild_confirms_a_loss: browser => withPage(browser, "administer", async (page, dialog, cluster) => {
        await press(page, "Rebuild orders@n02");
        await press(dialog, "Rebuild");
        await expectSent(page, cluster, { verb: "recopy", instance: "orders@n02" });
        assert.equal(await page.getByRole("button", { name: "Rebuild orders@n01" }).count(), 0, "the primary");
        await browser.examine(page, "instance-actions", LAYOUTS);

        cluster.loss = "orders@n03";
        await press(page, "Rebuild orders@n03");
        const go = dialog.getByRole("button", { name: "Rebuild" });
        await dialog.getByRole("textbox").fill("orders");
        assert(await go.isDisabled());
        await dialog.getByRole("textbox").fill(cluster.loss);
        await until("the button is enabled", () => go.isEnabled());
        await browser.examine(page, "rebuild", LAYOUTS);
        await go.click();
        await expectSent(page, cluster, { verb: "recopy", instance: "orders@n03", lose: "orders@n03" });
    }),
};
