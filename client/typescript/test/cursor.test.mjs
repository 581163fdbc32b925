import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { connect } from "@tallystick/client";
import { WebSocketServer } from "ws";
import { address, network, status } from "./fake-node.mjs";

const hashOf = (digit) => `0x${digit.repeat(64)}`;
const cursorAt = (height, digit) => `test:${height}:0:${digit.repeat(16)}`;

// follow follows a node that has one history for each connection. A history's blocks all have one hash. The node has the
// blocks from `first` to `last`. After a subscription, it adds block `next` with a deposit.
async function follow(t, cursor, histories) {
  const server = createServer(async (request, response) => {
    response.end(JSON.stringify({ result: (await json(request)).method === "ledger_status" ? status : null }));
  });
  const sockets = new WebSocketServer({ server }).on("connection", (socket) => {
    let { digit, first = 1, last, next } = histories.shift();
    const send = (message) => socket.send(JSON.stringify(message));
    socket.on("message", (text) => {
      const { id, method, params } = JSON.parse(text);
      if (method === "ledger_status") return send({ id, result: status });
      if (method === "ledger_getBlock") {
        const [height] = params;
        const error = { code: -32001, data: { name: "unknownHeight" } };
        return send(height < first || height > last ? { id, error } : { id, result: { height, hash: hashOf(digit) } });
      }
      send({ id, result: "0x1" });
      last = next;
      const receipt = { height: next, blockHash: hashOf(digit), events: [{ type: "issue", to: address, amount: "1" }] };
      send({ method: "ledger_subscription", params: { result: { cursor: { height: next, index: 0 }, receipt } } });
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const client = await connect({ nodes: [`http://127.0.0.1:${server.address().port}`], network });
  const batches = client.deposits({ accounts: [address], cursor });
  t.after(() => batches.return());
  const restart = () => {
    for (const socket of sockets.clients) socket.close();
  };
  return { next: async () => (await batches.next()).value.cursor, restart };
}

for (const [name, last] of Object.entries({ "has passed the cursor": 7, "reaches the cursor later": 3 })) {
  test(`a recovery during the iteration is an error if the new history ${name}`, async (t) => {
    const { next, restart } = await follow(t, cursorAt(4, "a"), [
      { digit: "a", last: 4, next: 5 },
      { digit: "b", last, next: 8 },
    ]);
    assert.equal(await next(), cursorAt(5, "a"));
    restart();
    await assert.rejects(next(), { code: "historyChanged" });
  });
}

for (const [name, blocks] of Object.entries({ lagging: { last: 2 }, pruned: { first: 5, last: 5 } })) {
  test(`a ${name} node does not prove a change of history`, async (t) => {
    const { next } = await follow(t, cursorAt(4, "a"), [{ digit: "a", next: 6, ...blocks }]);
    assert.equal(await next(), cursorAt(6, "a"));
  });
}
