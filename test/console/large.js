// 64 nodes and 1,000 instances. holdfast-web and `holdfast api`, with the planner, are the real ones; in place of
// holdfastd stands a socket that repeats what the daemon's own code made of such a cluster (large_cluster.c).

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { createInterface } from "node:readline";
import { go, LAPTOP, PHONE, press, runsOn, says, sees, WALL, wouldGoTo } from "./browser.js";
import { ask, until } from "./lab.js";

const NOBODY = 65534;
const node = n => `n${String(n % 64 + 1).padStart(2, "0")}`;

function yaml() {
    const nodes = Array.from({ length: 64 }, (_, n) =>
        `  ${node(n)}: {public: 127.0.1.${n + 1}, site: hall${n % 3}, capacity: {cpu: 32, memory: 256GiB}}\n`);
    const instances = Array.from({ length: 1000 }, (_, i) =>
        `  tenant${i}:\n    engine: {type: service, unit: tenant${i}.service}\n    demand: {cpu: 1, memory: 8GiB}\n`
        + `    owners: {preferred: [${node(i)}, ${node(i + 1 + (i >> 6))}]}\n`);
    return `cluster: large\nnetworks: {public: {subnet: 127.0.1.0/24}}\nnodes:\n${nodes.join("")}`
        + `instances:\n${instances.join("")}`;
}

function daemon(documents, answer) {
    const you = { name: "anna", role: "administer" };
    const data = { ...documents, login: { ...you, session: "large" }, session: you,
        versions: { version: 1, oldest: 1, versions: [] } };
    const lines = { ...Object.fromEntries(Object.entries(data).map(([verb, data]) => [verb, { ok: true, data }])),
        status: { ...documents.status, data: { ...documents.status.data, you } }, subscribe: { event: "subscribed" } };
    const refusal = { ok: false, error: { code: "bad-request", text: "this is no daemon" } };
    const lineFor = request => {
        const line = lines[request.verb], data = answer(request, line?.data);
        return data ? { ...line, ok: true, data } : line ?? refusal;
    };
    return createServer({ allowHalfOpen: false }, socket => {
        socket.on("error", () => {});
        createInterface({ input: socket }).on("error", () => {})
            .on("line", line => socket.write(`${JSON.stringify(lineFor(JSON.parse(line)))}\n`));
    });
}

/** `answer` can replace the data of a response. */
export async function withStubCluster(text, test, answer = (request, data) => data) {
    const folder = mkdtempSync(`${tmpdir()}/holdfast-console-`), socket = `${folder}/control.sock`;
    let server, web;
    try {
        chmodSync(folder, 0o777);
        cpSync(process.env.HOLDFAST_INSTALL, `${folder}/usr`, { recursive: true });    // where nobody may read it
        writeFileSync(`${folder}/cluster.yaml`, text);
        writeFileSync(`${folder}/web.yaml`, "listen: 127.0.1.1\n");
        server = daemon(JSON.parse(execFileSync(await ask("program", "hf_large_cluster"), [`${folder}/cluster.yaml`],
            { maxBuffer: 1 << 26 })), answer);
        await once(server.listen({ path: socket, writableAll: true }), "listening");
        web = spawn(`${folder}/usr/sbin/holdfast-web`, ["--settings", `${folder}/web.yaml`, "--state", folder,
            "--run", folder, "--socket", socket], { uid: NOBODY, gid: NOBODY, stdio: "ignore" });
        await until("holdfast-web answers", () => fetch("http://127.0.1.1:5411/liveness").catch(() => false));
        await test("https://127.0.1.1:5412/#login=large");
    } finally {
        if (web?.kill())
            await once(web, "exit");
        server?.close();
        rmSync(folder, { recursive: true, force: true });
    }
}

export default {
    large_cluster: browser => withStubCluster(yaml(), async link => {
        const page = await browser.open(link);
        await says(page, "Protected");
        await sees(page, "1000 of 1000");
        assert.equal(await page.locator(".tile").count(), 64);
        await browser.examine(page, "large-now", { sizes: [PHONE, WALL] });
        await page.getByRole("searchbox").fill("tenant999");
        await runsOn(page, "tenant999", node(999));
        await wouldGoTo(page, "tenant999", node(999 + 16));
        await page.getByRole("link", { name: "tenant999" }).click();
        await sees(page, `tenant999 runs on ${node(999)}`);

        await go(page, "Plan");
        await sees(page, "2016 of 2016");
        assert.equal(await page.locator(".losses button").count(), 64 + 2016);
        assert.equal(await page.locator(".chip").count(), 1000);
        await page.locator(".losses [aria-label='n07 and n64: tolerated']").click();
        await sees(page.locator("[aria-label='Expected effect'] .reasons"), "tenant63");
        await browser.examine(page, "large-plan", { sizes: browser.pictures ? [LAPTOP, WALL] : [WALL] });
        await page.locator("input[type=search]").fill("tenant999");
        await page.locator(".chip").click();
        await sees(page.locator("dialog"), `tenant999 moves from ${node(999)} to ${node(999 + 16)}`);
        await press(page.locator("dialog"), "Cancel");

        await go(page, "Availability");
        await page.getByRole("searchbox").fill("tenant999");
        await page.getByRole("region", { name: "tenant999" }).waitFor();
        await go(page, "History");
        await sees(page, "the cluster keeps the newest 512 of 1000");
        await go(page, "Configuration");
        await press(page, "Edit the configuration");
        const field = page.locator("textarea");
        await field.evaluate(one => one.setSelectionRange(...Array(2).fill(one.value.indexOf("tenant500:"))));
        await field.focus();
        await page.keyboard.type("my");
        await press(page, "Review the change");
        assert.deepEqual(await page.locator("dialog ins").allTextContents(), ["  mytenant500:"]);
    }),
};
