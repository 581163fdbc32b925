// The example store for PostgreSQL.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createRequire } from "node:module";
import readline from "node:readline";
import { test } from "node:test";
import { checkStore } from "../../../client/typescript/test/store-contract.mjs";
import { postgresStore, schema } from "../../../docs/examples/typescript/src/postgres-store.ts";
import { editResult } from "../gateway.mjs";
import { balance, inRepository, open, payment, through } from "./network.mjs";

const { Pool } = createRequire(inRepository("docs/examples/typescript/"))("pg");

// startPostgres returns two pools for a temporary database, which runs until the command's input ends.
async function startPostgres(t) {
  const child = spawn(inRepository("scripts/postgres"), ["sh", "-c", 'echo "$TALLY_TEST_POSTGRES" && cat'], { stdio: ["pipe", "pipe", "inherit"] });
  const exited = once(child, "exit");
  for await (const line of readline.createInterface({ input: child.stdout })) {
    if (!line.startsWith("postgres://")) continue;
    const pools = [1, 2].map(() => new Pool({ connectionString: line }).on("error", () => {})); // the shutdown can overtake closing connections
    t.after(() => Promise.all(pools.map((pool) => pool.end())).then(() => (child.stdin.end(), exited)));
    return pools;
  }
  assert.fail("PostgreSQL did not start");
}

test("servers that share a PostgreSQL database pay each key once, also after their node prunes", async (t) => {
  const pools = await startPostgres(t);
  await pools[0].query(schema);
  await checkStore(...pools.map(postgresStore));

  const servers = await Promise.all(pools.map((pool) => open({ store: postgresStore(pool) })));
  const request = payment({ idempotencyKey: "invoice-17" });
  const receipts = await Promise.all([...servers, ...servers].map((server) => server.pay(request)));
  assert.equal(new Set(receipts.map(({ hash }) => hash)).size, 1);
  assert.equal(await balance(request.to), 1n);
  await assert.rejects(servers[1].pay({ ...request, amount: 2n }), { code: "idempotencyConflict" });

  const pruned = { ledger_status: editResult((status) => (status.earliestHeight = 2)) };
  const later = await through(t, pruned, { store: postgresStore(pools[1]) });
  assert.equal((await later.pay(payment({ idempotencyKey: "invoice-18" }))).status, "applied");
  await pools[0].query("TRUNCATE idempotency_records");
  await assert.rejects(later.pay(payment({ idempotencyKey: "invoice-19" })), { code: "idempotencyHistory", outcome: "unknown" });
});
