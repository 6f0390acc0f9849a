// Numbers, times and lists as people read them.

/** @param {number} number @param {string} noun */
export function count(number, noun) {
    return `${number.toLocaleString("en")} ${noun}${number === 1 ? "" : "s"}`;
}

/** "a, b and 3 more" @param {string[]} names */
export function listed(names, most = 4) {
    const parts = names.length > most ? [...names.slice(0, most - 1), `${names.length - most + 1} more`] : names;
    return parts.length > 1 ? `${parts.slice(0, -1).join(", ")} and ${parts.at(-1)}` : parts.join("");
}

/** @param {unknown[]} subjects @param {string} one @param {string} many */
export function verb(subjects, one, many) {
    return subjects.length === 1 ? one : many;
}

/** @param {number} ms */
export function duration(ms) {
    const seconds = ms / 1000;
    if (ms < 1000)
        return `${Math.round(ms)}\u00a0ms`;
    if (seconds < 90)
        return `${seconds.toFixed(seconds < 10 ? 1 : 0)}\u00a0s`;
    if (seconds < 90 * 60)
        return `${Math.round(seconds / 60)}\u00a0min`;
    return seconds < 48 * 3600 ? `${Math.round(seconds / 3600)}\u00a0h` : `${Math.round(seconds / 86400)}\u00a0days`;
}

/** @param {number} bytes */
export function size(bytes) {
    const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
    return `${Number((bytes / 1024 ** power).toFixed(1))}\u00a0${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/** @param {number} ms @param {number} nowMs */
export function ago(ms, nowMs) {
    return nowMs - ms < 10_000 ? "just now" : `${duration(nowMs - ms)} ago`;
}

/** @param {number} number */
function two(number) {
    return String(number).padStart(2, "0");
}

/** In the browser's time zone. @param {number} ms */
export function clock(ms) {
    const date = new Date(ms);
    return [date.getHours(), date.getMinutes(), date.getSeconds()].map(two).join(":");
}

/** @param {number} ms */
export function day(ms) {
    const date = new Date(ms);
    return [date.getFullYear(), date.getMonth() + 1, date.getDate()].map(two).join("-");
}

/** @param {number} ms */
export function moment(ms) {
    return `${day(ms)} ${clock(ms)}`;
}

/** Every word of the search stands somewhere in the parts. @param {string} search @param {unknown[]} parts */
export function matches(search, parts) {
    const text = parts.filter(Boolean).join(" ").toLowerCase();
    return search.toLowerCase().split(/\s+/).every(word => text.includes(word));
}
