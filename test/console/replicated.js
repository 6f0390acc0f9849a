// The banner of a replicated instance from its creation, through blocked commits and a failover, to its recovery.
// This file runs last, because an instance that is added later would inherit the failover in the cluster's history.
// The scenario new_instance_inherits_no_history shows that fault.

import { expectBanner, go, LAPTOP, PHONE, says, sees } from "./browser.js";
import { expectCauseThenRisk, ONE_NODE_DOWN, ready } from "./failures.js";
import { api, apply, ask, asUser, instance, NODES, put, run, until, YAML } from "./lab.js";

const BOTH = { sizes: [PHONE, LAPTOP], schemes: ["light", "dark"] };
const DATA = "/var/lib/postgresql/sales";
const REPLICATED = `${YAML.slice(0, YAML.indexOf("instances:"))}instances:
  sales:
    engine: {type: postgresql, data: ${DATA}, port: 5441}
    storage: replicated
    owners: {preferred: [db1, db2, db3]}
    copies: {required: 1}
`;

function synchronized() {
    return until("both replicas are synchronized", async () => (await instance("sales"))
        .members.filter(one => one.synchronized && one.state === "streaming").length === 2);
}

function psql(node, statement) {
    return asUser("postgres", "psql", "-h", `/run/holdfast/sales@${node}`, "-p", "5441", "-Atc", statement);
}

async function whileReplicasHang(replicas, test) {
    const pids = [];
    for (const node of replicas)
        pids.push((await run(node, psql(node, "SELECT pid FROM pg_stat_wal_receiver"))).trim());
    const signal = name => Promise.all(replicas.map((node, n) => run(node, `kill -${name} ${pids[n]}`)));
    await signal("STOP");
    try {
        await test();
    } finally {
        await signal("CONT");
    }
}

export default {
    async failures_of_a_replicated_instance(browser) {
        for (const name of ["jobs", "reports", "main", "msgbox"])
            await api({ verb: "offline", instance: name, yes: true, follow: true });
        await apply(YAML.slice(0, YAML.indexOf("instances:")));
        for (const node of NODES)
            await run(node, `rm -rf ${DATA} ${DATA}.*`);
        await put("db1", "/root/sales.yaml", REPLICATED);
        await run("db1", "holdfast create sales /root/sales.yaml --yes");
        await synchronized();
        const page = await ready(browser);
        await expectBanner(page, [/^All instances are available/, /^sales started on db1 (just now|.* ago)$/]);
        await browser.examine(page, "replicated-new");

        await whileReplicasHang(["db2", "db3"], async () => {
            await run("db1", ["sh", "-c", 'setsid "$@" </dev/null >/dev/null 2>&1 &', "-",
                ...psql("db1", "CREATE TABLE blocked ()")]);
            await expectBanner(page, [/^sales is unavailable$/,
                /^Commits on sales are blocked .*sales@db2.*\. The same applies to sales@db3\.$/, /^What to do$/,
                /^sales started/]);
            await sees(page.locator("[data-instance=sales] .badge.bad"), "unavailable");
            await browser.examine(page, "replicated-blocked", BOTH);
        });
        await says(page, "Protected");
        await synchronized();

        await ask("off", "db1");
        await expectBanner(page, [/^sales failed over from db1 to db[23]$/, /^sales came online .*after an outage of/,
            ...ONE_NODE_DOWN, /^What to do$/]);
        await expectCauseThenRisk(page);
        const { owner } = await instance("sales"), other = owner === "db2" ? "db3" : "db2";
        await sees(page.locator("[data-instance=sales] .badge.good"), "online");
        await sees(page.locator("[data-instance=sales] .risk"), `no failover if ${owner} fails`);
        await browser.examine(page, "replicated-failed-over", BOTH);
        await go(page, "Why");
        await sees(page.getByRole("region", { name: "Node selection" }),
            new RegExp(`the member on ${other} had (the same data as|received less log than) ${owner}`));
        await browser.examine(page, "replicated-failed-over-why");

        await ask("on", "db1");
        await go(page, "Overview");
        await expectBanner(page, [/^sales failed over/, /^sales came online/, /^Reason: db1 /, /^All instances are/]);
        await browser.examine(page, "replicated-recovered");
    },
};
