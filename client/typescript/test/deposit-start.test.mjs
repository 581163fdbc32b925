import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { connect } from "@tallystick/client";
import { WebSocketServer } from "ws";
import { address, complete, network, status } from "./fake-node.mjs";

const payer = `0x${"3".repeat(40)}`;
const item = (height, event) => ({ height, receipt: event ? { height, events: [event] } : null });
const deposit = (height) => item(height, { type: "transfer", from: payer, to: address, asset: payer, amount: "5" });
const admission = item(3, { type: "accountAdmitted", account: address, member: payer });
const genesis = item(0);
const page = (items, next = null) => ({ result: complete("ledger_getHistory", { items, next }) });
const notKept = { error: { code: -32001, data: { name: "notKept" } } };

// firstCursor follows a node at height 9. It answers ledger_getHistory with the pages; without any, the account does not exist.
async function firstCursor(t, pages, options = {}) {
  const account = pages.length > 0 ? complete("ledger_getAccountInfo", {}) : null;
  const server = createServer(async (request, response) => {
    const { method } = await json(request);
    const result = { ledger_status: status, ledger_getAccountInfo: account }[method] ?? null;
    response.end(JSON.stringify(method === "ledger_getHistory" ? pages.shift() : { result }));
  });
  new WebSocketServer({ server }).on("connection", (socket) => {
    socket.on("message", (text) => {
      const { id, method, params } = JSON.parse(text);
      const block = { height: params[0], hash: `0x${"2".repeat(64)}` };
      socket.send(JSON.stringify({ id, result: { ledger_status: status, ledger_getBlock: block }[method] ?? "0x1" }));
      if (method !== "ledger_subscribe") return;
      const cursor = params[1].cursor ?? { height: 9, index: 2 ** 32 - 1 };
      socket.send(JSON.stringify({ method: "ledger_subscription", params: { result: { cursor } } }));
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const client = await connect({ nodes: [`http://127.0.0.1:${server.address().port}`], network });
  for await (const { cursor } of client.deposits({ accounts: [address], ...options })) return cursor;
}

test("without a cursor, deposits start at the next block if the account has no earlier deposit", async (t) => {
  for (const pages of [[], [page([])], [page([deposit(10), admission, genesis])]])
    assert.match(await firstCursor(t, pages), /^test:9:4294967295:/);
});

test("without a cursor, deposits do not start after a deposit, or after pruned blocks that may have some", async (t) => {
  for (const pages of [[page([deposit(9), admission])], [page([admission], "more")], [notKept]])
    await assert.rejects(firstCursor(t, pages), { code: "startRequired", message: /fromHeight: 1 .* or 10 to skip/ });
  assert.equal(await firstCursor(t, [page([deposit(9)])], { fromHeight: 10 }), "test:10:-2");
});
