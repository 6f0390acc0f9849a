// node client.js USER: pg, with the settings of `holdfast databases --javascript`.
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import pg from "pg";

let client = null;
for await (const line of createInterface({ input: process.stdin })) {
  const text = line.slice(line.indexOf(" ") + 1);
  try {
    if (line.startsWith("connect ")) {
      await client?.end();
      const settings = JSON.parse(text);
      if (settings.ssl)
        settings.ssl.ca = readFileSync(process.env.CA_FILE);
      client = new pg.Client({ ...settings, user: process.argv[2] });
      client.on("error", () => {}); // of an idle connection; the next query tells
      await client.connect();
      console.log("ok");
    } else {
      console.log("ok", (await client.query({ text, rowMode: "array" })).rows[0][0]);
    }
  } catch (failure) {
    console.log("error", failure.message);
  }
}
