// Runs the tests, which `run` has given a lab; closes with `N passed, N failed`.

import { Browser } from "./browser.js";
import { ask, close, restore } from "./lab.js";

const FILES = ["pure", "availability", "screens", "actions", "people", "text", "cockpit", "large", "failures",
    "progress", "operations", "replicated"];
const WITHOUT_CLUSTER = ["pure", "availability", "large", "progress"];
const { only, pictures } = JSON.parse(process.argv[2]);
let passed = 0, failed = 0;

async function run(name, test, inCluster) {
    const browser = new Browser(pictures), begin = Date.now();
    const took = () => `${((Date.now() - begin) / 1000).toFixed(1)} s`;
    console.log(`${name} ...`);
    try {
        if (inCluster)
            await restore();
        await test(browser);
        browser.expectNoComplaints();
        passed++;
        console.log(`  passed in ${took()}`);
    } catch (error) {
        failed++;
        console.log(`  FAILED after ${took()}: ${error.stack.replaceAll("\n", "\n    ")}`);
        await browser.keep(await ask("evidence", `console-${name}`));
    } finally {
        await browser.close();
    }
}

for (const file of FILES)
    for (const [name, test] of Object.entries((await import(`./${file}.js`)).default))
        if (!only.length || only.some(word => name.includes(word)))
            await run(name, test, !WITHOUT_CLUSTER.includes(file));
await Browser.end();
close();
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed || !passed ? 1 : 0;
