// Each action: first what it will do to clients and to the verdict, while nothing is done; then the deed.

import assert from "node:assert/strict";
import { duration } from "../../console/lib/words.js";
import { confirm, expectOnce, downloaded, focusIsOn, go, LAPTOP, PHONE, press, runsOn, says, sees, WALL }
    from "./browser.js";
import { api, apply, instance, loginLink, ownWarnings, run, status, YAML } from "./lab.js";

const BOTH = { sizes: [PHONE, LAPTOP], schemes: ["light", "dark"] };

async function foretells(page, clients, afterwards) {
    const dialog = page.getByRole("dialog");
    await sees(dialog.locator(".clients"), clients);
    await sees(dialog, `Afterwards: ${afterwards}`);
}

async function inForce() {
    return (await api({ verb: "export" })).text;
}

async function edit(page, from, to) {
    const field = page.getByRole("textbox", { name: "cluster.yaml" }), text = await field.inputValue();
    assert(text.includes(from), text);
    await field.fill(text.replace(from, to));
}

export default {
    async move_by_dragging(browser) {
        const page = await browser.login("otto"), dialog = page.getByRole("dialog");
        const drag = async (name, node) => {
            // The board moves down when the expected effect arrives, which would make the pointer miss.
            await sees(page, "Resulting node load");
            await page.getByRole("button", { name: `Move ${name}` }).and(page.locator("[draggable=true]"))
                .dragTo(page.getByRole("group", { name: `On ${node}` }));
        };
        await go(page, "Plan");
        await sees(page, "Failure tolerance is sufficient");
        await drag("jobs", "db3");
        await sees(dialog.locator(".note.bad"), /db3.*possible owner/);
        assert(await dialog.getByRole("button", { name: "Move" }).isDisabled());
        await press(dialog, "Cancel");

        await drag("msgbox", "db3");
        await foretells(page, "msgbox moves from db1 to db3: clients are disconnected", "sufficient");
        await browser.examine(page, "move", BOTH);
        assert.equal((await instance("msgbox")).owner, "db1", "nothing is done before it is confirmed");
        await confirm(page, "Move");
        await sees(page.getByRole("group", { name: "On db3" }), "msgbox");
        assert.equal((await instance("msgbox")).owner, "db3");
        await go(page, "History");
        await sees(page.locator(".record .by"), "otto");
    },

    async offline_and_online(browser) {
        const page = await browser.login("otto");
        await press(page, "Take offline main");
        await foretells(page, "main stops on db2 and is unavailable", "sufficient");
        await confirm(page, "Take offline");
        assert.equal((await instance("main")).phase, "offline");
        await sees(page, "main is offline on purpose");
        await focusIsOn(page, "Bring online main");
        await sees(page.locator("[data-instance=main] [data-on=db2]"), "offline");
        await press(page, "Bring online main");
        await foretells(page, "main starts on db2", "sufficient");
        await confirm(page, "Bring online");
        assert.equal((await instance("main")).phase, "online");
        await runsOn(page, "main", "db2");
        const { records } = await api({ verb: "history", instance: "main", count: 512 });
        const ms = records.findLast(one => one.text === "online").time_ms
            - records.findLast(one => one.reason?.code === "requested-offline" && one.kind === "wanted").time_ms;
        await sees(page.locator(".last"), `down for ${duration(ms)}, since it was taken offline`);
    },

    async drain_trouble_and_resume(browser) {
        const page = await browser.login("otto");
        await go(page, "Warnings");
        if (!(await status()).warnings.length)
            await sees(page, "There are no warnings");
        await go(page, "Overview");
        await press(page, "Drain db1");
        await foretells(page, "msgbox moves from db1 to db3", "insufficient");
        await sees(page.getByRole("dialog"), /If db2 fails, .*jobs/);
        await sees(page.getByRole("dialog"), "none of its possible owners is available");
        await browser.examine(page, "drain", BOTH);
        await confirm(page, "Drain anyway");
        await says(page, "At risk");

        await go(page, "Warnings");
        const warnings = ownWarnings(await status());
        assert.deepEqual(warnings.map(one => one.code).sort(), ["no-next", "node-drained"]);
        for (const { text, hint } of warnings)
            await sees(page.locator(".warning", { hasText: text }), hint);
        await sees(page.locator(".warning", { hasText: "would not be tolerated" }), /drained; or: \w/);
        await expectOnce(page, /db1 is drained/, /main cannot run/, /jobs (cannot run|has no node)/);
        await browser.examine(page, "trouble", { ...BOTH, sizes: [PHONE, LAPTOP, WALL] });
        await press(page, "Resume db1");
        await foretells(page, "Nothing: no instance stops", "sufficient");
        await confirm(page, "Resume");
        await says(page, "Protected");
        assert(!(await status()).nodes[0].drained);
    },

    async policy_takes_an_override(browser) {
        await apply(`${YAML}policy: {survive: 1}\n`);
        const page = await browser.login("otto"), dialog = page.getByRole("dialog");
        await press(page, "Drain db2");
        await sees(dialog, "policy.survive forbids it");
        assert(await dialog.getByRole("button", { name: "Drain anyway" }).isDisabled());
        await dialog.getByRole("checkbox").check();
        await confirm(page, "Drain anyway");
        assert((await status()).nodes[1].drained);
        await press(page, "Drain db1");
        await sees(dialog.locator(".clients"), "jobs stays on db1 and keeps running");
    },

    async preview_follows_the_cluster(browser) {
        const page = await browser.login("otto");
        await press(page, "Drain db3");
        await sees(page.getByRole("dialog"), "Nothing: no instance stops");
        await api({ verb: "move", instance: "reports", node: "db3", follow: true });
        await sees(page.getByRole("dialog"), "reports moves from db3");
    },

    async apply_and_roll_back(browser) {
        const page = await browser.login(), dialog = page.getByRole("dialog"), before = await inForce();
        const version = (await status()).cluster.config_version;
        await go(page, "Configuration");
        await sees(page, `Version ${version}, active`);
        assert.equal(await downloaded(page, "Download"), before);
        await press(page, "Edit the configuration");
        await edit(page, "memory: 12GiB", "memroy: 12GiB");
        await press(page, "Review the change");
        await sees(dialog, /^line \d+, column \d+: .*memroy/);
        assert(await dialog.getByRole("button", { name: "Apply" }).isDisabled());
        await press(dialog, "Cancel");

        await edit(page, "memroy: 12GiB", "memory: 13GiB");
        await go(page, "Overview");
        await go(page, "Configuration");
        await browser.examine(page, "editor", BOTH);
        await press(page, "Review the change");
        await foretells(page, "Nothing: no instance stops", "sufficient");
        assert.match(await dialog.locator("del").textContent(), /12GiB/);
        assert.match(await dialog.locator("ins").textContent(), /13GiB/);
        await browser.examine(page, "apply", BOTH);
        assert.equal(await inForce(), before);
        await confirm(page, "Apply");
        assert.equal(await inForce(), before.replace("12GiB", "13GiB"));
        await sees(page, `Version ${version + 1}, active`);
        await sees(page.locator(".versions li").first(), "by anna");
        await browser.examine(page, "configuration", { ...BOTH, sizes: [PHONE, LAPTOP, WALL] });

        await page.getByRole("link", { name: `Version ${version}`, exact: true }).click();
        await press(page, `Roll back to version ${version}`);
        await foretells(page, "Nothing: no instance stops", "sufficient");
        assert.match(await dialog.locator("ins").textContent(), /12GiB/);
        await confirm(page, "Roll back");
        assert.equal(await inForce(), before);

        await go(page, "History");
        await page.getByRole("searchbox").fill("rollback");
        const record = page.locator(".record",
            { hasText: `Version ${version + 2}: rolled back to version ${version}` });
        await sees(record, /reports.*13GiB/);
        await record.getByRole("link").click();
        await page.getByRole("link", { name: `Version ${version + 1}`, exact: true }).click();
        await press(page, `Roll back to version ${version + 1}`);
        await apply(YAML.replace("memory: 4GiB", "memory: 5GiB"));
        await sees(dialog, "look at the difference again");
        await press(dialog, "Cancel");

        const { versions } = await api({ verb: "versions", count: 50 });
        await page.evaluate(joined => location.hash = `#/configuration/${joined}`,
            versions.findLast(one => one.what === "node-added").version);
        await sees(page, "You cannot roll back to this version");
        assert.equal(await page.getByRole("button", { name: "Roll back" }).count(), 0);
    },

    async edit_beside_somebody_else(browser) {
        const page = await browser.login(), dialog = page.getByRole("dialog");
        await go(page, "Configuration");
        await press(page, "Edit the configuration");
        await edit(page, "memory: 12GiB", "memory: 13GiB");
        await apply(YAML.replace("memory: 4GiB", "memory: 5GiB"));
        await sees(page, "was applied while you were editing");
        await sees(page.locator("ins"), "5GiB");
        await press(page, "Review the change");
        await sees(dialog, "Your draft is still there");
        await press(dialog, "Cancel");
        await page.getByRole("button", { name: "Merge version" }).click();
        await press(page, "Review the change");
        await confirm(page, "Apply");
        assert.match(await inForce(), /memory: 5GiB[^]*memory: 13GiB/);
    },

    async draft_is_not_lost(browser) {
        const page = await browser.login(), dialog = page.getByRole("dialog");
        await go(page, "Configuration");
        await press(page, "Edit the configuration");
        await edit(page, "memory: 12GiB", "memory: 13GiB");
        for (const word of ["Discard", "Log out"]) {
            await press(page, word);
            await sees(dialog, "would be lost");
            await press(dialog, "Cancel");
        }
        await run("db1", ["holdfast", "web", "logout", "anna"]);
        await api({ verb: "move", instance: "reports", node: "db3" });  // an event: the page asks at once
        await sees(page, "Your session has ended");
        assert.match(await page.getByRole("textbox", { name: "Your draft" }).inputValue(), /13GiB/);
        assert.match(await downloaded(page, "Download the draft"), /13GiB/);
        await browser.examine(page, "draft", { sizes: [PHONE] });

        const tab = await page.context().newPage();
        await tab.goto(await loginLink("anna", "db1"));
        await go(tab, "Configuration");
        assert.match(await tab.getByRole("textbox", { name: "cluster.yaml" }).inputValue(), /13GiB/);
        await press(tab, "Discard");
        await press(tab.getByRole("dialog"), "Discard");
        for (const one of [tab, page])
            await one.getByRole("button", { name: "Edit the configuration" }).waitFor();
    },
};
