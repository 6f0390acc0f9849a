// Now: how the cluster is, who runs what, and the way each instance would go if its node failed.

import { h } from "../lib/dom.js";
import { count, duration, matches } from "../lib/words.js";
import { replicationGroups } from "../model/replication.js";
import { change, isSure } from "../model/state.js";
import { hindrance, sayPhase, sayRole, toneOf, toneOfPrimary } from "../model/verdict.js";
import { badge, button, card, icon, meter, more, quiet, searchField, whyLink } from "../parts/bits.js";
import { instanceButtons, nodeButton, switchoverButton, wordsOfNode } from "../parts/commands.js";
import { memberBadge, memberDetail, sayLag, saySite } from "../parts/members.js";

/** @import { Instance, Member, Node, Status } from "../model/documents.js" */

const MANY_NODES = 12;
const SEARCH_FROM = 10;
/** In rem: what the table needs beside its columns of nodes, and each of those. */
const BESIDE = 36, COLUMN = 8.5;
const RANK = { bad: 0, busy: 1, warn: 2, good: 3, none: 3 };

const view = { search: "", node: "", most: 50 };

/** The share of its capacity that its instances count for. @param {Node} node @param {(Instance | Member)[]} own */
function meters({ capacity }, own) {
    return /** @type {const} */ ([["CPU", "cpu_milli"], ["Memory", "memory_bytes"]]).map(([label, field]) => {
        const has = capacity?.counts?.[field], needs = own.map(one => one.demand?.counts?.[field] ?? 0);
        if (!has)
            return quiet(`${label}: capacity not measured yet`);
        if (!own.length || needs.some(Boolean))
            return meter(label, 100 * needs.reduce((sum, one) => sum + one, 0) / has);
        return quiet(`${label}: demand not measured yet`);
    });
}

/** @param {Node} node @param {Status} status */
function tile(node, { instances, cluster, nodes }) {
    const words = wordsOfNode(node), [word] = words, own = instances.filter(one => one.owner === node.name);
    const replicas = instances.flatMap(one => one.members ?? [])
        .filter(one => one.owner === node.name && one.role !== "primary");
    const counts = [count(own.length, "instance"), replicas.length > 0 && count(replicas.length, "replica")];
    const cut = Object.keys(node.links ?? {}).filter(network => word === "up" && node.links[network] === false);
    const tone = !isSure() ? "none" : word === "up" ? (cut.length ? "warn" : "good") : word === "down" ? "bad" : "warn";
    const roles = [node.role === "passive" && "passive", node.site, cluster.coordinator === node.name && "coordinator"];
    const brief = nodes.length > MANY_NODES, chosen = view.node === node.name;
    return h("li.tile", { key: node.name, "data-node": node.name, class: chosen && "chosen" },
        h("div.head", null, button(node.name, () => change(view, { node: chosen ? "" : node.name }),
            { class: "name", "aria-pressed": String(chosen), title: "Show only its instances" }),
        words.map((one, n) => badge(n && isSure() ? "warn" : tone, one))),
        h("p.quiet", null, [...counts, ...brief ? [] : roles].filter(Boolean).join(" · ")),
        cut.map(network => h("p.cut", null, `${network} network down`)),
        !brief && h("div.meters", null, node.state === "up" && meters(node, [...own, ...replicas])),
        (!brief || chosen) && h("div.tools", null, nodeButton(node)));
}

/**
 * Where it is on its way to, or would go; or why it would not.
 * @param {Instance} instance @returns {{to: string?, text: string, risk?: boolean}}
 */
function wayOf(instance) {
    const { target, next, phase, recovery_ms, recovery_assumed, awaited } = instance;
    if (isSure() && target)
        return { to: target, text: "moving here" };
    if (!isSure() || phase !== "online")
        return { to: null, text: "" };
    const text = instance.maintenance ? "failover suspended"
        : awaited ? "its node is not responding" : "";
    if (!text && hindrance(instance))
        return { to: null, text: `no failover if ${instance.owner} fails`, risk: true };
    const expected = recovery_ms ? ` · ${duration(recovery_ms)}${recovery_assumed ? " (assumed)" : ""}` : "";
    return text ? { to: null, text } : { to: next, text: `next${expected}` };
}

/** @param {Instance} instance */
function phaseBadge(instance) {
    return badge(toneOfPrimary(instance), sayPhase(instance));
}

/** @param {Instance} instance */
function sayTls({ tls, server }) {
    const expires = server?.certificate_expires_ms;
    return tls && `TLS ${tls === "off" && expires ? "unmanaged" : tls}`
        + (expires ? `, certificate valid until ${new Date(expires).toISOString().slice(0, 10)}` : "");
}

/** A risk is grey, so that it is not taken for a present fault. @param {ReturnType<wayOf>} way */
function obstacle({ text, risk }) {
    return h("span.stuck", { class: risk && "risk" }, text);
}

/** One cell a node, and an arrow across them. @param {Instance} instance @param {ReturnType<wayOf>} way
 * @param {Node[]} nodes */
function acrossNodes(instance, way, nodes) {
    const from = nodes.findIndex(node => node.name === (instance.owner ?? instance.last_owner));
    const to = nodes.findIndex(node => node.name === way.to), low = Math.min(from, to), high = Math.max(from, to);
    const state = [phaseBadge(instance), !way.to && way.text && obstacle(way)];
    if (from < 0)
        return h("td.nowhere", { colspan: nodes.length }, "Not running: ", state,
            h("span.quiet", null, instance.reason?.text));
    return nodes.map((node, n) => h("td.cell", { key: node.name, "data-on": node.name }, h("div", null,
        h("span.line", { class: low >= 0 && n > low && n <= high && (n === to ? "drawn ends" : "drawn") }),
        n === from ? h("span.owner", null, state) : n === to && h("span.next", null, way.text),
        h("span.line", { class: low >= 0 && n >= low && n < high && (n === to ? "drawn ends" : "drawn") })),
    n === from && !instance.owner && quiet(`last ran here${instance.reason ? `; ${instance.reason.text}` : ""}`)));
}

/** @param {Instance} instance @param {Member} member @param {Node[]?} columns null in the narrow layout */
function memberRow(instance, member, columns) {
    return h("tr.replica", { key: member.name, "data-member": member.name },
        h("th", { scope: "row" }, member.name, h("span.quiet", null, memberDetail(member))),
        columns ? columns.map(({ name }) => h("td.cell", { key: name },
            name === member.node && h("span.member", null, memberBadge(member))))
            : h("td", { colspan: 2 }, memberBadge(member), h("b.on", null, member.node)),
        h("td.acts", { key: "acts" }, h("div.tools", null,
            instance.primary && member.state === "streaming" && switchoverButton(instance, member))));
}

/** Where the nodes are too many for that, or the screen too small. @param {Instance} instance
 * @param {ReturnType<wayOf>} way */
function inWords(instance, way) {
    return [h("td", { "data-on": instance.owner }, h("span.owner", null, phaseBadge(instance)),
        instance.owner && h("b.on", null, instance.owner)),
    h("td", { "data-on": way.to }, way.to ? h("span.goes", null, icon("arrow"), h("b", null, way.to),
        h("span.next", null, way.text)) : way.text ? obstacle(way)
        : !instance.owner && h("span.quiet", null, instance.reason?.text))];
}

/** @param {Status} status */
function table({ nodes, instances }) {
    const rem = parseFloat(getComputedStyle(document.documentElement).fontSize);
    const wide = Math.min(innerWidth / rem, 110) >= BESIDE + COLUMN * nodes.length;
    const groups = replicationGroups(instances);
    const rank = (/** @type {Instance[]} */ group) => Math.min(...group.map(one => RANK[toneOf(one)]));
    if (instances.length > view.most)   // what needs an eye must not be among those that are not shown
        groups.sort((a, b) => rank(a) - rank(b));
    const found = groups.flat().filter(one => (!view.node || (one.members ?? [one]).some(at => at.owner === view.node))
        && matches(view.search, [one.name, one.owner, one.phase, one.engine, one.address, one.network_name]));
    const row = (/** @type {Instance} */ one) => [h("tr", { key: one.name, "data-instance": one.name,
        class: one.copy && found.some(other => other !== one && other.name === one.copy?.leader) && "replica" },
    h("th", { scope: "row" }, whyLink(one.name),
        [[`${one.engine} ${one.server?.version ?? ""}`.trim(), one.network_name || one.address,
            one.degraded && "degraded"].filter(Boolean).join(" · "), sayTls(one),
        sayRole(one), saySite(one),
        one.copy?.role === "copy" && !one.members && sayLag(one.copy.lag, one.copy.streams)]
            .map(line => line && h("span.quiet", null, line)),
        one.maintenance && badge("warn", "maintenance"),
        Boolean(one.pending_restart?.length) && badge("busy", "restart pending")),
    wide ? acrossNodes(one, wayOf(one), nodes) : inWords(one, wayOf(one)),
    h("td.acts", { key: "acts" }, h("div.tools", null, instanceButtons(one)))),
    ...(one.members ?? []).filter(member => member.name !== one.primary)
        .map(member => memberRow(one, member, wide ? nodes : null))];
    if (!found.length)
        return quiet(instances.length ? "No instance matches." : "No instances are configured.");
    return [h("table.instances", { class: wide ? "matrix" : "worded" },
        h("thead", null, h("tr", null, h("th", { scope: "col" }, "Instance"),
            (wide ? nodes.map(node => node.name) : ["Runs on", "If that node fails"])
                .map(name => h("th.place", { scope: "col" }, name)),
            h("th.acts", { scope: "col" }, h("span.unseen", null, "Actions")))),
        h("tbody", null, found.slice(0, view.most).map(row))), more(view, found.length),
    wide && found.some(one => wayOf(one).to) && h("p.legend", null,
        "The node marked “next” is the instance's failover target. The time is the estimated outage.")];
}

/** @param {Status} status */
export function now(status) {
    const many = status.nodes.length > MANY_NODES;
    return [
        h("ul.tiles", { "aria-label": "Nodes", class: many && "brief" }, status.nodes.map(node => tile(node, status))),
        card("Instances", [view.node && button(`Only on ${view.node} ✕`, () => change(view, { node: "" })),
            (status.instances.length >= SEARCH_FROM || view.search)
                && searchField("Search instances", view.search, search => change(view, { search }))], table(status))];
}
