// node workers.js USER COUNT SETTINGS...: the node-postgres workers of bench/drivers, with one pool for each route.
// @ts-expect-error -- pg has no type declarations.
import pg from "pg";

const PAUSE_MS = 50;
// @ts-expect-error -- the globals of Node.js have no type declarations here.
const [user, count, ...strings] = process.argv.slice(2);

/**
 * @param {{query: (text: string) => Promise<unknown>}} pool
 * @param {number} route
 * @param {number} worker
 */
async function work(pool, route, worker) {
  for (;;) {
    const began = Date.now();
    try {
      await pool.query(`INSERT INTO beats VALUES (${worker})`);
      console.log(`${route} ${worker} ${began} ${Date.now()}`);
    } catch {
      // The next attempt gets another connection.
    }
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}

for (const [route, settings] of strings.entries()) {
  const pool = new pg.Pool({ ...JSON.parse(settings), user });
  pool.on("error", () => {}); // The pool drops the idle connection.
  for (let worker = 0; worker < Number(count); worker++) {
    void work(pool, route, worker);
  }
}
