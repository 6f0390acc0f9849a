// Chromium, and what every test asks of a page.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { chromium } from "playwright-core";
import { DEADLINE_MS, loginLink, until } from "./lab.js";

export const PHONE = { width: 360, height: 740 }, LAPTOP = { width: 1366, height: 768 };
export const WALL = { width: 2560, height: 1440 };
export const SCREENS = ["Now", "Why", "Plan", "Warnings", "History", "Configuration"];

const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const FLAGS = ["--disable-gpu", "--disable-quic", "--no-proxy-server"];
let shared = null;

function launch(flags) {
    const executablePath = process.env.CHROMIUM
        ?? process.env.PATH.split(":").map(folder => `${folder}/chromium`).find(existsSync);
    return chromium.launch({ executablePath, args: [...FLAGS, ...flags], timeout: DEADLINE_MS });
}

/** The windows of one test. */
export class Browser {
    #toClose = [];
    #pages = [];
    #complaints = [];

    constructor(pictures) {
        this.pictures = pictures;
    }

    static async end() {
        await shared?.close();
    }

    /** trusts: the hashes of the only keys that it accepts; else it accepts all. */
    async open(url, { trusts, ...options } = {}) {
        const browser = trusts ? await launch([`--ignore-certificate-errors-spki-list=${trusts}`])
            : shared ??= await launch([]);
        const context = await browser.newContext({ viewport: LAPTOP, ignoreHTTPSErrors: !trusts, ...options });
        this.#toClose.push(trusts ? browser : context);
        context.setDefaultTimeout(DEADLINE_MS);
        const page = await context.newPage();
        this.#pages.push(page);
        page.on("pageerror", error => this.#complaints.push(error.stack));
        page.on("console", line => /Content.Security.Policy/.test(line.text()) && this.#complaints.push(line.text()));
        page.on("dialog", dialog => dialog.type() === "beforeunload" ? dialog.accept()
            : this.#complaints.push(`a script opened a dialog: ${dialog.message()}`) && dialog.dismiss());
        await page.goto(url);
        return page;
    }

    async login(user = "anna", node = "db1", options = {}) {
        const page = await this.open(await loginLink(user, node), options);
        await page.getByText(`connected to ${node}`).waitFor();
        return page;
    }

    /** Nothing sticks out of the window, and axe-core finds nothing serious. */
    async examine(page, name, { sizes = [LAPTOP], schemes = ["light"], frame = page } = {}) {
        await frame.evaluate(`if (!globalThis.axe) {\n${AXE}\n}; 0`);
        for (const size of sizes) {
            await page.setViewportSize(size);
            await frame.evaluate(() => new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done))));
            // Colours do not depend on the size: one size in the dark is enough, unless somebody wants to look.
            for (const colorScheme of this.pictures || size === LAPTOP ? schemes : ["light"]) {
                const what = `${name}-${size.width}-${colorScheme}`;
                await page.emulateMedia({ colorScheme });
                if (this.pictures)
                    await this.#picture(page, this.pictures, what);
                const found = [...await frame.evaluate(stickingOut),
                    ...size === WALL ? [] : await frame.evaluate(seriousFindings)];
                this.#complaints.push(...found.map(one => `${what}: ${one}`));
            }
        }
        await page.setViewportSize(LAPTOP);
        await page.emulateMedia({ colorScheme: "light" });
    }

    async #picture(page, folder, name) {
        mkdirSync(folder, { recursive: true });
        await page.screenshot({ path: `${folder}/${name}.png`, fullPage: !await page.locator("dialog[open]").count() });
    }

    expectNoComplaints() {
        assert(!this.#complaints.length, "the page has faults");
    }

    async keep(folder) {
        this.#complaints.forEach(complaint => console.log(`  ${complaint}`));
        for (const [n, page] of this.#pages.entries())
            await this.#picture(page, folder, `page-${n}`).catch(() => {});
    }

    async close() {
        await Promise.all(this.#toClose.map(one => one.close()));
    }
}

function stickingOut() {
    return [document.documentElement, ...document.querySelectorAll("dialog[open], dialog .body, .card, .tile")]
        .filter(one => one.scrollWidth > one.clientWidth + 1).map(one => `too wide: ${one.localName} ${one.className}`);
}

async function seriousFindings() {
    const { violations } = await globalThis.axe.run({ resultTypes: ["violations"], preload: false });
    return violations.filter(one => one.impact === "serious" || one.impact === "critical")
        .map(one => `${one.id}: ${one.nodes[0].html} ${one.nodes[0].failureSummary}`);
}

export async function go(page, screen) {
    await page.getByRole("navigation", { name: "Screens" }).getByRole("link", { name: screen }).click();
    const path = { Overview: "now", Warnings: "trouble" }[screen] ?? screen.toLowerCase();
    await page.locator(`main.on-${path}`).waitFor();
}

export function press(within, name) {
    return within.getByRole("button", { name, exact: true }).click();
}

export function sees(within, text) {
    return within.getByText(text).first().waitFor();
}

/** The word at the top of every screen. */
export function says(page, word) {
    return page.locator(".top .state").getByText(word, { exact: true }).waitFor();
}

/** The banner of the screen: its title, and then a pattern for each line. */
export async function expectBanner(page, patterns) {
    const banner = page.getByRole("region", { name: "Cluster health" });
    let lines = [];
    await until("the banner has these lines", async () => {
        lines = await banner.locator("h2, p").allTextContents();
        return lines.length === patterns.length && patterns.every((pattern, n) => pattern.test(lines[n]));
    }).catch(() => assert.fail(`the banner is\n${lines.join("\n")}\nand not\n${patterns.join("\n")}`));
    assert.equal(await banner.count(), 1);
}

/** Each pattern matches the visible text of the screen exactly once, and in this order. */
export async function expectOnce(page, ...patterns) {
    const text = await page.locator("main").innerText();
    const places = patterns.map(pattern => {
        const found = [...text.matchAll(new RegExp(pattern, "gi"))];
        assert.equal(found.length, 1, `${pattern} in\n${text}`);
        return found[0].index;
    });
    assert.deepEqual(places, [...places].sort((a, b) => a - b), `the order of ${patterns} in\n${text}`);
    assert(!text.includes("`"), `a backtick in\n${text}`);
}

export function runsOn(page, instance, node) {
    return page.locator(`[data-instance=${instance}] [data-on=${node}] .owner`).getByText("online").waitFor();
}

export function wouldGoTo(page, instance, node) {
    return page.locator(`[data-instance=${instance}] [data-on=${node}] .next`).waitFor();
}

/** What is green, by the colour that it has on the screen. */
export function green(page) {
    return page.evaluate(() => [...document.querySelectorAll("#page *")].filter(one => {
        const [red, green, blue] = getComputedStyle(one).color.match(/\d+/g).map(Number);
        return green > red + 30 && green > blue + 30;
    }).map(one => `${one.localName}: ${one.textContent}`));
}

/** Presses the dialog's button, and closes it when the command has been carried out. */
export async function confirm(page, word) {
    const dialog = page.getByRole("dialog");
    await press(dialog, word);
    await dialog.getByText("Done", { exact: true }).waitFor();
    await press(dialog, "Close");
}

export function focusIsOn(page, name) {
    return page.waitForFunction(name => document.activeElement.ariaLabel === name, name);
}

/** The tab key, until the focus is on what has this name. */
export async function tabTo(page, name) {
    for (let n = 0; n < 60; n++) {
        await page.keyboard.press("Tab");
        if (await page.evaluate(() => document.activeElement.ariaLabel ?? document.activeElement.textContent) === name)
            return;
    }
    assert.fail(`the tab key does not reach ${name}`);
}

export async function downloaded(page, name) {
    const [file] = await Promise.all([page.waitForEvent("download"), press(page, name)]);
    return readFileSync(await file.path(), "utf8");
}
