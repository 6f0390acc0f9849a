// Tables for spreadsheets (RFC 4180).

/** @typedef {string | number | boolean | null | undefined} Cell */

/** What begins like a formula gets an apostrophe, also where a program that splits at ; or tabs would begin a cell. */
const FORMULA = /(^|[;\t\r\n])(?=[\s"]*[=+\-@\uff1d\uff0b\uff0d\uff20])/g;

/** @param {Cell} value */
function cell(value) {
    return typeof value === "string" ? `"${value.replace(FORMULA, "$1'").replaceAll('"', '""')}"` : String(value ?? "");
}

/** With the mark by which Excel knows UTF-8. @param {Cell[][]} rows */
export function csv(rows) {
    return `\ufeff${rows.map(row => `${row.map(cell).join(",")}\r\n`).join("")}`;
}
