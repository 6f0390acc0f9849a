// Configuration: cluster.yaml and its versions; an edit or a way back, with the difference before it is applied.

import { download, h, valueOf } from "../lib/dom.js";
import { merge } from "../lib/merge.js";
import { moment } from "../lib/words.js";
import { Failure } from "../link/link.js";
import { beginDraft, editing, endDraft, seekDraft, unsaved } from "../model/draft.js";
import { keptVersions } from "../model/past.js";
import { Question } from "../model/question.js";
import { change, isLive, may, state } from "../model/state.js";
import { fewOf } from "../model/verdict.js";
import { actionButton, askFirst, openAction } from "../parts/action.js";
import { awaited, badge, button, card, note, quiet, scroller } from "../parts/bits.js";
import { difference, file, lineNumbers } from "../parts/difference.js";

/** @import { Export, Status, Version, Versions } from "../model/documents.js" */
/** @import { Draft } from "../model/draft.js" */

const view = { whole: false, secrets: false };
/** @type {Question<Export>[]} */
const [inForce, asItWas, forNow] = [0, 1, 2].map(() => new Question(async (link, signal, fields) => {
    const one = /** @type {Export} */ (await link.ask("export", fields, signal));
    return { ...one, ...one.manual };
}, Infinity));

addEventListener("hashchange", () => view.secrets = false);

/** @param {Export} one @returns {Export} */
function masked(one) {
    return one.masked ? { ...one, text: one.masked, hidden: true } : one;
}

/** @param {Export} one */
function displayed(one) {
    return view.secrets ? one : masked(one);
}

function secretsButton() {
    return button(view.secrets ? "Hide secrets" : "Show secrets", () => change(view, { secrets: !view.secrets }),
        { key: "secrets" });
}

/** @param {string} title @param {string} word @param {Draft} draft @param {(failure: Failure) => Failure} explain
 * @param {() => void} [done] @param {string} [complete] the text with its own secrets */
function askApply(title, word, { text, base, source }, explain, done, complete) {
    openAction({ title, word, verb: "apply", role: "administer", done, explain,
        fields: { text: complete ?? text, file_name: source, edits: base.version,
            ...base.masked && !complete && { keep_secrets: true } },
        shows: () => h("section", null, h("h3", null, `Changes from version ${base.version}`),
            difference(base.text, text)) });
}

/** @param {string} hint */
function overtaken(hint) {
    return new Failure({ code: "changed-meanwhile", hint,
        text: "Someone else applied a new version first. Your change was not applied." });
}

/** @param {Draft} draft */
function review(draft) {
    askApply("Apply the configuration", "Apply", draft, failure => failure.code !== "changed-meanwhile" ? failure
        : overtaken("Your draft is still there. Close this dialog and merge the new version."), endDraft);
}

/** @param {Failure} failure */
function ofRollback(failure) {
    const text = `You cannot roll back to this version:\n${failure.message.replace(/^line [^:]*: /gm, "")}`;
    return failure.code === "changed-meanwhile" ? overtaken("Close this dialog and look at the difference again.")
        : failure.code !== "bad-file" ? failure
            : new Failure({ code: "cannot", text,
                hint: "Download and correct the version, then open it in the editor." });
}

/** @param {string} title @param {string} word @param {() => void} yes */
function beforeLoss(title, word, yes) {
    return unsaved() ? askFirst({ title, word, yes, text: "Your unapplied changes would be lost." }) : yes();
}

/** @param {Event} event @param {Draft} draft */
async function load(event, draft) {
    const field = /** @type {HTMLInputElement} */ (event.target), chosen = field.files?.[0];
    if (!chosen)
        return;
    const bytes = new Uint8Array(await chosen.arrayBuffer());
    const encoding = bytes[0] === 0xff ? "utf-16le" : bytes[0] === 0xfe ? "utf-16be" : "utf-8";  // as Windows saves
    field.value = "";
    const text = new TextDecoder(encoding).decode(bytes).replace(/\r\n?/g, "\n");
    beforeLoss("Replace the draft with this file?", "Replace", () => change(draft, { text, source: chosen.name }));
}

/** @param {Draft} draft @param {Export} present */
function meanwhile(draft, present) {
    const { text, overruled } = merge(draft.base.text, draft.text, present.text);
    return [note("warn", h("p", null, h("b", null, `Version ${present.version} was applied while you were editing. `),
        "Merging adds its changes, shown below, to your draft", overruled.length
            ? ". These lines conflict with your changes and will be overwritten by yours:" : "."),
    overruled.length > 0 && h("pre.said", null, fewOf(overruled, 10).join("\n")),
    h("p", null, button(`Merge version ${present.version}`, () => change(draft, { text, base: present })))),
    difference(draft.base.text, present.text)];
}

/** @param {Draft} draft @param {Export} present */
function editor(draft, present) {
    const lines = draft.text.split("\n"), longest = lines.reduce((most, line) => Math.max(most, line.length), 0);
    return card(`Editing version ${draft.base.version}`, [
        h("label.button", null, "Open a file",
            h("input.unseen", { type: "file", on: { change: event => load(event, draft) } })),
        button("Discard", () => beforeLoss("Discard the draft?", "Discard", endDraft)),
        actionButton("Review", "Review the change", "administer", () => review(draft), true)],
    present.version !== draft.base.version && meanwhile(draft, present),
    h("div.scroller", { key: "editor" }, h("div.file", null, lineNumbers(`${draft.text}\n`),
        h("textarea.text", { "aria-label": "cluster.yaml", value: draft.text, rows: lines.length + 1, cols: longest + 2,
            wrap: "off", spellcheck: "false", autocapitalize: "off", autocomplete: "off",
            on: { input: event => change(draft, { text: valueOf(event) }) } }))),
    quiet("You can review the effect before applying. The cluster does not store comments."),
    draft.base.hidden && quiet("A secret shown as (hidden) keeps its value. To change it, enter the whole new value."));
}

/** @param {Export} shown */
function saveButton({ text, version, hidden }) {
    return button("Download",
        () => download(`cluster-${version}${hidden ? "-masked" : ""}.yaml`, "application/yaml", text));
}

/** @param {Export} present */
function ofPresent(present) {
    const base = masked(present), draft = { text: base.text, base, source: "console" };
    const edit = () => may("administer") ? beginDraft(draft) : review(draft);
    return card(`Version ${present.version}, active`,
        [present.masked && secretsButton(), saveButton(present),
            actionButton("Edit", "Edit the configuration", "administer", edit, true)],
        present.hidden && !present.masked && quiet("Secrets are hidden from your role."),
        file("cluster.yaml", present.text));
}

/** @param {number} version @param {Export} present @param {string} shape */
function ofEarlier(version, present, shape) {
    const answer = asItWas.get({ version }, shape), data = answer.data && displayed(answer.data);
    const back = forNow.get({ version, for_now: true }, shape);
    const kept = back.fresh && back.data && displayed(back.data).text;
    const bare = kept && !/^networks:/m.test(kept), text = !bare && kept;   // only apply brings networks
    const rollBack = () => askApply(`Roll back to version ${version}`, "Roll back",
        { text: text || "", base: present, source: `version ${version}` }, ofRollback, undefined, back.data?.text);
    return card(`Version ${version}`, data && [(data.masked || present.masked) && secretsButton(),
        button(view.whole ? "Show the difference" : "Show the file", () => change(view, { whole: !view.whole }),
            { key: "whole" }), saveButton(data),
        text && actionButton("Roll back", `Roll back to version ${version}`, "administer", rollBack, true)],
    !data ? awaited(answer, isLive()) : [back.failure && awaited(back, true),
        bare && note("none", h("b", null, "You cannot roll back to this version. "),
            "It was created during cluster setup, before any file was applied."),
        view.whole ? file(`Version ${version}`, data.text)
            : [quiet(`Changes from the active version ${present.version} to this version:`),
                difference(present.text, data.text)]]);
}

/** @param {Version} one @param {Versions} all @param {number} shown */
function entry({ version, time_ms, what, node, who, source, changes }, all, shown) {
    const href = version === all.version ? "#/configuration" : `#/configuration/${version}`;
    return h("li", { key: version, class: version === shown && "chosen" },
        h("div.head", null, version < all.oldest ? h("b", null, `Version ${version}`)
            : h("a", { href, "aria-current": version === shown && "true" }, `Version ${version}`),
        version === all.version && badge("busy", "active")),
        h("p.quiet", null, moment(time_ms), what === "applied" && node && ` on ${node}`,
            who && [" by ", h("bdi", null, who)], source && [" from ", h("bdi", null, source)]),
        fewOf(changes ?? [], 3).map(line => h("p.change", null, line)));
}

/** @param {Status} status */
export function configuration({ cluster, you }) {
    const shape = `${cluster.config_version} ${you?.role}`;
    const answer = inForce.get({}, shape), present = answer.data && displayed(answer.data), all = keptVersions();
    seekDraft();
    if (!present)
        return awaited(answer, isLive());
    if (present.masked === undefined && may("administer") && !view.secrets)
        return note("none", "This node runs an older Holdfast version that cannot mask secrets. ", secretsButton());
    const shown = Number(state.route[1]) || present.version;
    return h("div.beside", null, h("div.stack", null, answer.failure && awaited(answer, true),
        shown !== present.version ? ofEarlier(shown, present, shape)
            : editing.draft ? editor(editing.draft, masked(present)) : ofPresent(present)),
    card("Versions", null, all && scroller("List of versions",
        h("ol.versions", null, [...all.versions].reverse().map(one => entry(one, all, shown))))));
}
