// Maintenance: maintenance mode, pending restarts and the latest patch run.

import { h } from "../lib/dom.js";
import { count, duration, listed, matches, moment } from "../lib/words.js";
import { Question } from "../model/question.js";
import { replicationGroups } from "../model/replication.js";
import { change, isLive } from "../model/state.js";
import { actionButton, openAction } from "../parts/action.js";
import { awaited, badge, card, dataTable, more, note, quiet, remedy, said, searchField, whyLink }
    from "../parts/bits.js";

/** @import { Instance, Patch, PatchNode, PatchReport, Role, Status } from "../model/documents.js" */

/** @type {Record<string, string>} */
const STEPS = { judging: "checking capacity", checking: "validating", trying: "testing", serving: "testing",
    waiting: "not started", returning: "moving instances back" };
const view = { search: "", most: 20 };
/** @type {Question<PatchReport>} */
const report = new Question("patch", 4000);

/** @param {Patch} patch */
function patchTone({ state, paused }) {
    return state === "failed" ? "bad" : state === "done" ? "good" : state === "running" && !paused ? "busy" : "warn";
}

/** Shown on every other screen. @param {Status} status */
export function maintenanceNotices({ cluster, instances, patch }) {
    const names = instances.filter(one => one.maintenance).map(one => one.name);
    const details = h("a", { href: "#/maintenance" }, "Details");
    return [(cluster.maintenance || names.length > 0) && note("warn",
        h("b", null, `Maintenance mode is on for ${cluster.maintenance ? "the cluster" : listed(names)}. `),
        "Automatic restarts and failover are suspended. ", details),
    patch && note(patchTone(patch), h("p.sentence", null, `${patch.text}. `, details))];
}

/** @param {boolean | undefined} active @param {string} [instance] the default is the whole cluster */
function modeButton(active, instance) {
    const word = active ? "End maintenance" : "Start maintenance", title = `${word} for ${instance ?? "the cluster"}`;
    return actionButton(word, title, "operate", () => openAction({ title, word, role: "operate",
        verb: active ? "maintenance-off" : "maintenance-on", fields: { instance },
        shows: () => note("warn", active
            ? "Holdfast starts stopped servers, and may restart a server that you started manually."
            : "An instance in maintenance mode is not restarted and does not fail over, even if its node fails.") }));
}

/** @param {Status} status */
function mode({ cluster, instances, self }) {
    if (cluster.maintenance === undefined)
        return card("Maintenance mode", null, quiet(`The Holdfast version on ${self.name} has no maintenance mode.`));
    const found = replicationGroups(instances).flat().filter(one => matches(view.search, [one.name]));
    const row = (/** @type {Instance} */ { name, maintenance, pending_restart }) => [whyLink(name),
        maintenance ? badge("warn", "on") : "off", listed(pending_restart ?? []) || "none",
        modeButton(maintenance, name)];
    return card("Maintenance mode", [(instances.length >= 10 || view.search)
        && searchField("Search instances", view.search, search => change(view, { search })),
    h("span.quiet", null, "Whole cluster"), modeButton(cluster.maintenance)],
    quiet("In maintenance mode, you can stop and start a server by hand without causing a failover."),
    dataTable("Instances", ["Instance", "Maintenance", "Settings pending restart", "Action"],
        found.slice(0, view.most).map(row)), more(view, found.length));
}

/** @param {string} word @param {Role} role @param {string} effect */
function patchButton(word, role, effect) {
    const title = `${word} the patch run`;
    return actionButton(word, title, role,
        () => openAction({ title, word, role, effect, verb: `patch-${word.toLowerCase()}`, fields: {} }));
}

/** @param {PatchNode} node @param {Patch} patch */
function nodeRow({ name, step, rebooted, packages, packages_left_out }, patch) {
    return [name, badge(step === "patched" ? "good" : name === patch.node ? patchTone(patch) : "none",
        STEPS[step] ?? step), rebooted ? "yes" : "no",
    !packages ? "not reported" : !packages.length ? "none" : h("details", null,
        h("summary", null, count(packages.length + packages_left_out, "package")),
        packages.map(one => quiet(`${one.name}: ${one.before || "not installed"} → ${one.after || "removed"}`)))];
}

/** @param {Status} status */
function patchRun(status) {
    const answer = report.get({}, JSON.stringify(status.patch ?? null)), patch = answer.data;
    if (!patch || answer.failure)
        return card("Patch run", null, awaited(answer, isLive()));
    if (patch.state === "none")
        return card("Patch run", null, h("p.quiet", null, "No patch run has been started. To update all nodes, run ",
            h("code", null, "holdfast patch start"), "."));
    const outages = patch.instances.filter(one => one.outages);
    return card("Patch run", (patch.state === "running" || patch.state === "failed") && [
        patch.paused || patch.state === "failed"
            ? patchButton("Resume", "administer", "The run continues. Clients are disconnected when an instance moves.")
            : patchButton("Pause", "operate", "The run finishes the current node and then waits."),
        patchButton("Abort", "operate", "No more nodes are updated. A node that is being updated stays drained.")],
    note(patchTone(patch), h("p.sentence", null, `${patch.text}.`)), said(patch), patch.hint && remedy(patch.hint),
    h("p.quiet", null, `Started ${moment(patch.begun_ms)} by `, h("bdi", null, patch.by),
        patch.ended_ms ? `; ended ${moment(patch.ended_ms)}.` : "."),
    dataTable("Nodes", ["Node", "Step", "Rebooted", "Changed packages"], patch.nodes.map(one => nodeRow(one, patch))),
    outages.length > 0 && quiet(`Downtime: ${listed(outages.map(one => `${one.name} ${duration(one.outage_ms)}`))}.`));
}

/** @param {Status} status */
export function maintenance(status) {
    return [patchRun(status), mode(status)];
}
