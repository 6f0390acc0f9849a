// What can be done to an instance and to a node.

import { totalLag } from "../model/replication.js";
import { state } from "../model/state.js";
import { actionButton, openAction } from "./action.js";
import { note } from "./bits.js";
import { sayLag } from "./members.js";

/** @import { Instance, Member, Node } from "../model/documents.js" */

const NOTABLE_LAG_MS = 1000;

/** All that holds of it. @param {Node} node */
export function wordsOfNode({ state, quarantined, drained }) {
    const words = [state !== "up" ? state : "", quarantined ? "quarantined" : "", drained ? "drained" : ""];
    return words.some(Boolean) ? words.filter(Boolean) : ["up"];
}

/** @param {Node} node */
export function wordOfNode(node) {
    return wordsOfNode(node).join(", ");
}

/** Warns if the replica that would become the primary is behind. @param {Record<string, unknown>} fields */
function lagWarning({ instance: name, node }) {
    const instance = state.status?.instances.find(one => one.name === name);
    const member = instance?.members?.find(one => one.node === node), lag = node ? member?.lag : instance?.copy?.lag;
    return !instance?.copy?.standby && (totalLag(lag).ms ?? 0) >= NOTABLE_LAG_MS && note("warn",
        `${member?.name ?? name} is behind `,
        `(${sayLag(lag)}). Clients wait while the replica catches up. If it cannot, the switchover is rolled back.`);
}

/** @param {Instance} instance @param {string} [to] else the next in line */
export function askMove(instance, to) {
    const others = state.status?.nodes.filter(node => node.name !== instance.owner) ?? [];
    const nodes = others.map(node => [node.name, node.name === instance.next ? `${node.name} (failover target)`
        : wordOfNode(node) === "up" ? node.name : `${node.name} (${wordOfNode(node)})`]);
    openAction({ title: `Move ${instance.name}`, word: "Move", verb: "move", role: "operate", nodes, shows: lagWarning,
        fields: { instance: instance.name, node: to ?? instance.next ?? others[0]?.name } });
}

/** @param {string} word @param {string} title @param {string} verb @param {Record<string, string>} fields */
function operate(word, title, verb, fields) {
    return actionButton(word, `${word} ${fields.instance ?? fields.node}`, "operate",
        () => openAction({ title, word, verb, fields, role: "operate" }));
}

/** Of what is wanted online already, it has every node tried again. @param {Instance} instance */
export function onlineButton({ name, wanted }) {
    return wanted ? operate("Try again", `Try again to start ${name}`, "online", { instance: name })
        : operate("Bring online", `Bring ${name} online`, "online", { instance: name });
}

/** @param {Instance} instance a replica, or the instance of `member` @param {Member} [member] */
export function switchoverButton({ name }, member) {
    const word = "Switch over", title = `${word} to ${member?.name ?? name}`;
    return actionButton(word, title, "operate", () => openAction({ title, word, role: "operate", shows: lagWarning,
        verb: member ? "move" : "promote", fields: { instance: name, node: member?.node } }));
}

/** @param {Instance} instance */
export function instanceButtons(instance) {
    const { name, wanted, owner, phase, copy } = instance;
    const runs = wanted && owner && phase !== "failed" && phase !== "stranded";
    return [runs && copy?.role === "copy" && copy.leader !== name && !instance.members && switchoverButton(instance),
        runs ? actionButton("Move", `Move ${name}`, "operate", () => askMove(instance)) : onlineButton(instance),
        wanted && operate("Take offline", `Take ${name} offline`, "offline", { instance: name })];
}

/** @param {string} word @param {string} kind @param {string} instance @param {string} effect */
function startButton(word, kind, instance, effect) {
    const title = `${word} ${instance}`;
    return actionButton(word, title, "operate", () => openAction({ title, word, effect, role: "operate",
        verb: "operation-start", fields: { kind, instance }, continuesAt: "operations" }));
}

/** @param {string} name of an instance that has `ship` */
export function backupButton(name) {
    return startButton("Back up", "backup", name, "Holdfast takes a base backup and archives the current log file.");
}

/** @param {string} name of a replica @param {string} instance whose screen shows the progress */
export function rebuildButton(name, instance) {
    const word = "Rebuild", title = `${word} ${name}`;
    return actionButton(word, title, "administer", () => openAction({ title, word, role: "administer", verb: "recopy",
        fields: { instance: name }, discards: true, continuesAt: `why/${instance}` }));
}

/** The actions that take long, for an instance's own screen. @param {Instance} instance */
export function operationButtons({ name, phase, copy, members }) {
    const online = phase === "online";
    const ships = state.status?.shipping?.instances.some(one => one.name === name || one.name === copy?.source);
    return [online && ships && copy?.role !== "copy" && backupButton(name),
        online && startButton("Restart", "restart", name, members || copy
            ? "The primary and its replicas restart on their current nodes, one at a time. "
                + "Clients of a server are disconnected while it restarts."
            : `${name} restarts on its current node. Clients are disconnected while it restarts.`),
        !members && (copy?.role === "copy" || copy?.role === "kept") && rebuildButton(name, name)];
}

/** @param {Node} node */
export function nodeButton({ name, drained, quarantined }) {
    return drained || quarantined ? operate("Resume", `Resume ${name}`, "resume", { node: name })
        : operate("Drain", `Drain ${name}`, "drain", { node: name });
}
