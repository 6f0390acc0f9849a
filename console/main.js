// Where the page begins. All modules are loaded now: later the node that has them may be gone.

import { draw } from "./lib/dom.js";
import { cockpitWay, inCockpit } from "./link/cockpit.js";
import { HttpWay } from "./link/http.js";
import { failureOf } from "./link/link.js";
import { editing } from "./model/draft.js";
import { follow, refresh } from "./model/follow.js";
import { change, isLive, paintWith, redraw, state } from "./model/state.js";
import { closeAction, paintAction } from "./parts/action.js";
import { keepingFocus } from "./parts/focus.js";
import { frame, title } from "./parts/frame.js";
import { entrance } from "./screens/entrance.js";

const page = /** @type {HTMLElement} */ (document.getElementById("page"));
const way = inCockpit ? await cockpitWay() : new HttpWay();
let refusedLink = "";

function paint() {
    if (state.status)
        refusedLink = "";
    else
        editing.orphan = true;
    keepingFocus(page, () => {
        draw(page, state.status ? frame(state.status) : entrance(refusedLink));
        paintAction();
    });
    document.title = title();
}

async function takeAddress() {
    const token = location.hash.match(/^#login=(.+)/)?.[1];
    if (token && way instanceof HttpWay) {
        await way.login(token).catch(error => refusedLink = failureOf(error).message);
        refresh();
    }
    const carried = location.hash.match(/^#carried\/(.*)/);
    if (carried && way instanceof HttpWay)
        await way.arrive(carried[1]).catch(error => refusedLink = failureOf(error).message);
    const before = state.route[0], route = location.hash.replace(/^#\/?/, "").split("/");
    closeAction();
    change(state, { route });
    if (route[0] !== before)
        scrollTo(0, 0);
}

paintWith(paint);
addEventListener("hashchange", takeAddress);
addEventListener("storage", refresh);   // a login in another tab
addEventListener("resize", redraw);
document.addEventListener("visibilitychange", () => {
    refresh();
    redraw();
});
// What was heard long ago must not look fresh: a computer that slept wakes with it.
setInterval(() => isLive() || redraw(), 1000);
await takeAddress();
follow(way);
