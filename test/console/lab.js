// The lab, as `run` offers it, and its cluster as the command line tells it: the page is held against that.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Socket } from "node:net";
import { createInterface } from "node:readline";

export const DEADLINE_MS = Number(process.env.CONSOLE_DEADLINE_MS ?? 90_000);
export const NODES = ["db1", "db2", "db3"];
export const HOME = { msgbox: "db1", main: "db2", jobs: "db1", reports: "db2" };
export const YAML = readFileSync(new URL("cluster.yaml", import.meta.url), "utf8");

const socket = new Socket({ fd: Number(process.env.LAB_SOCKET) });
const waiting = [];
createInterface({ input: socket }).on("line", line => waiting.shift()(JSON.parse(line)));

export function close() {
    socket.destroy();
}

export async function ask(...question) {
    socket.write(`${JSON.stringify(question)}\n`);
    const { value, error } = await new Promise(resolve => waiting.push(resolve));
    assert(!error, `${question}: ${error}`);
    return value;
}

export async function until(what, look) {
    for (const end = Date.now() + DEADLINE_MS; ;) {
        const found = await look();
        if (found)
            return found;
        assert(Date.now() < end, `it did not come true: ${what}`);
        await new Promise(resolve => setTimeout(resolve, 100));
    }
}

export function attempt(node, argv, stdin = "") {
    return ask("run", node, argv, stdin);
}

export async function run(node, argv, stdin = "") {
    const { rc, out, err } = await attempt(node, argv, stdin);
    assert.equal(rc, 0, `${node}: ${argv}: ${out}${err}`);
    return out;
}

export function put(node, path, text) {
    return run(node, ["sh", "-c", 'cat >"$0"', path], text);
}

export function asUser(user, ...argv) {
    return user === "root" ? argv : ["setpriv", `--reuid=${user}`, `--regid=${user}`, "--init-groups", "--", ...argv];
}

export async function loginLink(user, node) {
    return (await run(node, asUser(user, "holdfast", "web", "login"))).match(/https:\S+/)[0];
}

/** The data of a request to `holdfast api`; undefined if it was refused. */
export async function api(request, node = "db2") {
    const lines = await run(node, ["holdfast", "api"], `${JSON.stringify(request)}\n`);
    return JSON.parse(lines.trimEnd().split("\n").at(-1)).data;
}

export function status(node = "db2") {
    return api({ verb: "status" }, node);
}

/** But for the one that the machine's own full disk would cause. */
export function ownWarnings({ warnings }) {
    return warnings.filter(one => one.code !== "disk-fills");
}

export async function instance(name) {
    return (await status()).instances.find(one => one.name === name);
}

export function apply(text) {
    return until("the file is applied", () => api({ verb: "apply", text, file_name: "cluster.yaml", yes: true,
        override_survive: true, force: true }));
}

async function mendNodes() {
    const power = await ask("power");
    for (const node of NODES) {
        if (power[node] !== "on")
            await ask("on", node);
        await run(node, "for one in corosync holdfastd holdfast-web; do systemctl start $one; done");
    }
}

async function isWhole() {
    for (const node of NODES) {
        const now = await status(node);
        if (!now?.cluster.current || now.nodes.some(one => one.state !== "up"))
            return false;
    }
    return true;
}

/** One step towards the good state; true when it is there. */
async function settle() {
    const now = await status(), { nodes, instances } = now, warnings = ownWarnings(now);
    const steps = [
        ...nodes.filter(one => one.drained || one.quarantined).map(one => ({ verb: "resume", node: one.name })),
        ...instances.filter(one => one.phase !== "online" || warnings.some(warning => warning.instance === one.name))
            .map(one => ({ verb: "online", instance: one.name })),
        ...instances.filter(one => one.phase === "online" && one.owner !== HOME[one.name])
            .map(one => ({ verb: "move", instance: one.name, node: HOME[one.name] }))];
    for (const step of steps)
        await api({ ...step, yes: true, force: true, follow: true });
    return !steps.length && !warnings.length && instances.every(one => one.next);
}

/** All nodes are up with all their services, the file is cluster.yaml, and everything runs at home. */
export async function restore() {
    await mendNodes();
    await until("all nodes are members", isWhole);
    for (const { name } of (await status()).instances.filter(one => !HOME[one.name]))
        await api({ verb: "offline", instance: name, yes: true, follow: true });
    await apply(YAML);
    await until("everything runs at home, without a warning", settle);
}
