// What surrounds every screen: where to go, how the cluster is, and through whom the page knows.

import { h } from "../lib/dom.js";
import { count, listed, verb } from "../lib/words.js";
import { endDraft, unsaved } from "../model/draft.js";
import { explore, refresh } from "../model/follow.js";
import { change, isLive, isSure, state } from "../model/state.js";
import { headline } from "../model/verdict.js";
import { availability } from "../screens/availability.js";
import { backups } from "../screens/backups.js";
import { configuration } from "../screens/configuration.js";
import { history } from "../screens/history.js";
import { load } from "../screens/load.js";
import { maintenance, maintenanceNotices } from "../screens/maintenance.js";
import { now } from "../screens/now.js";
import { operationNotices, operations } from "../screens/operations.js";
import { plan } from "../screens/plan.js";
import { trouble, troubleCount } from "../screens/trouble.js";
import { why } from "../screens/why.js";
import { askFirst } from "./action.js";
import { healthBanner, unknownBanner } from "./banner.js";
import { badge, button, note } from "./bits.js";

/** @import { Status } from "../model/documents.js" */

const SCREENS = [
    { path: "now", name: "Overview", show: now },
    { path: "why", name: "Why", show: why },
    { path: "plan", name: "Plan", show: plan },
    { path: "trouble", name: "Warnings", show: trouble },
    { path: "load", name: "Load", show: load },
    { path: "availability", name: "Availability", show: availability },
    { path: "backups", name: "Backups", show: backups },
    { path: "operations", name: "Operations", show: operations },
    { path: "maintenance", name: "Maintenance", show: maintenance },
    { path: "history", name: "History", show: history },
    { path: "configuration", name: "Configuration", show: configuration },
];
const LINKS_MOST = 4;

function present() {
    return SCREENS.find(screen => screen.path === state.route[0]) ?? SCREENS[0];
}

export function title() {
    const { status } = state;
    return status ? `${headline(status).word} · ${status.cluster.name} · ${present().name} · Holdfast` : "Holdfast";
}

/** For as long as another node answers, whatever else is wrong. @param {Status} status */
function detour({ self, nodes }) {
    const { home, link } = state;
    const reported = nodes.some(node => node.name === home.name && /^(down|not seen)$/.test(node.state));
    return isLive() && home.trouble && home.name !== self.name && [`This page is now connected to ${self.name}. `,
        `Do not reload: its URL points to ${home.name}${reported ? "" : `, which ${home.trouble}`}. `,
        link?.visit && button(`Open the console of ${self.name}`, () => link.visit?.(state.route.join("/")))];
}

/** @param {Status} status */
function connection(status) {
    const words = detour(status);
    return isSure() ? [words && note("busy", words), wayOut(status)] : unknownBanner(status, words);
}

/** Said before it is needed. @param {Status} status */
function wayOut({ self, nodes }) {
    const up = new Set(nodes.filter(node => node.state === "up" && node.name !== self.name).map(node => node.name));
    const peers = state.peers.filter(peer => up.has(peer.name)), shut = peers.filter(peer => peer.reached === false);
    if (!shut.length || peers.some(peer => peer.reached) || state.home.trouble)
        return null;
    return note("warn", h("b", null, `If ${self.name} fails, this page will lose its connection. `),
        `The browser cannot reach ${listed(shut.map(peer => peer.name))}. It probably does not trust `,
        `${verb(shut, "its certificate", "their certificates")} yet. Open `,
        shut.slice(0, LINKS_MOST).map(({ name, url }, n) => [n > 0 && " or ",
            h("a", { href: `${url}/liveness`, target: "_blank", rel: "noopener" }, name)]),
        " and accept the certificate if it has the fingerprint that ", h("code", null, "holdfast web login"),
        " prints on that node. Otherwise, check the firewall and that holdfast-web is running there. ",
        button("Try again", explore));
}

async function logout() {
    endDraft();
    if (state.link)
        await state.way?.logout?.(state.link).catch(() => {});
    change(state, { status: null });
    refresh();
}

function askLogout() {
    return !unsaved() ? logout() : askFirst({ title: "Log out?", word: "Discard and log out", yes: logout,
        text: "Your unapplied configuration changes would be lost." });
}

/** @param {Status} status */
function top(status) {
    const { tone, word } = headline(status), troubles = troubleCount(status);
    return h("header.top", null,
        h("div.brand", null, h("span.mark", null), h("b", null, status.cluster.name),
            h("span.state", { role: "status" }, badge(tone, word))),
        h("nav", { "aria-label": "Screens" }, SCREENS.map(screen =>
            h("a", { href: `#/${screen.path}`, "aria-current": screen === present() && "page" }, screen.name,
                screen.path === "trouble" && troubles > 0
                    && h("span.count", { title: count(troubles, "warning") }, troubles)))),
        h("div.who", null, h("span.through", null, !isLive() ? "disconnected"
            : state.overdue ? `waiting for ${status.self.name}` : `connected to ${status.self.name}`),
            status.you && h("span.you", null, h("bdi", null, status.you.name), ` (${status.you.role})`),
            state.way?.logout && button("Log out", askLogout, { class: "flat", disabled: !state.link })));
}

/** @param {Status} status */
export function frame(status) {
    const screen = present(), stale = !isSure() || state.overdue;
    return [
        button("Skip to the content", () => document.querySelector("main")?.focus(), { class: "skip" }),
        top(status),
        h("main", { tabindex: -1, class: `on-${screen.path}${stale ? " stale" : ""}` },
            h("h1.unseen", null, screen.name),
            screen.show === now && isSure() && healthBanner(status),
            h("div.connection", { key: "connection", role: "alert" }, connection(status)),
            h("div.screen", { key: screen.path },
                screen.show !== maintenance && maintenanceNotices(status),
                screen.show !== operations && operationNotices(status), screen.show(status))),
    ];
}
