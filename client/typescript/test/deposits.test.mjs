import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { connect, depositsIn } from "@tallystick/client";
import { WebSocketServer } from "ws";
import { resultShapes } from "../dist/openrpc.js";

const account = `0x${"1".repeat(40)}`;
const network = { networkId: "test", chainId: 7077 };
const status = { ...Object.fromEntries(resultShapes.ledger_status.fields.map((name) => [name, 0])), ...network };
const blocks = 24;
const hash = `0x${"2".repeat(64)}`;

// startNode serves a chain with one deposit in each block. Its notices are large, and it sends them all at once.
async function startNode(t, last = blocks, noticeLength = 1 << 19) {
  const server = createServer(async (request, response) => {
    response.end(JSON.stringify({ result: (await json(request)).method === "ledger_status" ? status : null }));
  });
  const sockets = new WebSocketServer({ server }).on("connection", (socket) => {
    socket.on("message", (text) => {
      const { id, method, params } = JSON.parse(text);
      socket.send(
        JSON.stringify({ id, result: { ledger_status: network, ledger_getBlock: { height: params[0], hash } }[method] ?? "0x1" }),
      );
      if (method !== "ledger_subscribe") return;
      const { cursor } = params[1];
      socket.send(JSON.stringify({ method: "ledger_subscription", params: { result: { cursor } } }));
      for (let height = cursor.height + (cursor.index < 0 ? 0 : 1); height <= last; height++) {
        const events = [{ type: "issue", to: account, amount: String(height) }];
        const result = {
          cursor: { height, index: 0 },
          receipt: { height, blockHash: hash, events, message: "x".repeat(noticeLength) },
        };
        socket.send(JSON.stringify({ method: "ledger_subscription", params: { result } }));
      }
    });
  });
  const closed = once(sockets, "connection").then(([socket]) => once(socket, "close"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${server.address().port}`, closed };
}

test("a slow consumer's buffer is bounded, and it misses and repeats nothing", async (t) => {
  const { url, closed } = await startNode(t);
  const client = await connect({ nodes: [url], network });
  const [amounts, retries] = [[], []];
  for await (const { deposits } of client.deposits({
    accounts: [account],
    fromHeight: 1,
    onRetry: (e) => retries.push(e.message),
  })) {
    await closed;
    amounts.push(...deposits.map(({ amount }) => Number(amount)));
    if (amounts.at(-1) === blocks) break;
  }
  assert.deepEqual(
    amounts,
    Array.from({ length: blocks }, (_, i) => i + 1),
  );
  assert.match(retries[0], /fell behind/);
});

test("a feed makes progress through consecutive notices that each exceed its buffer", async (t) => {
  const { url } = await startNode(t, 3, 9 << 20);
  const client = await connect({ nodes: [url], network });
  const amounts = [];
  for await (const { deposits } of client.deposits({ accounts: [account], fromHeight: 1 })) {
    amounts.push(...deposits.map(({ amount }) => Number(amount)));
    if (amounts.at(-1) === 3) break;
  }
  assert.deepEqual(amounts, [1, 2, 3]);
});

const [payer, hold, noHold] = ["3", "4", "0"].map((digit) => `0x${digit.repeat(40)}`);
const payment = { to: account, asset: payer, amount: 1n, reference: "" };
const paidIn = { type: "paidIn", payer, ...payment, hold: noHold };
const depositsOf = (...events) => depositsIn({ hash, height: 5, index: 0, events }, [account]);

test("conversions are numbered separately, so they change no other deposit's ID", () => {
  const [transfer, captured] = [
    { type: "transfer", from: payer, ...payment },
    { type: "holdCaptured", from: payer, ...payment, hold },
  ];
  const deposits = depositsOf(paidIn, transfer, { ...paidIn, hold }, captured);
  assert.deepEqual(
    deposits.map((deposit) => [deposit.id, deposit.type, deposit.from, deposit.hold]),
    [
      [`${hash}-${account}-in0`, "paidIn", payer, undefined],
      [`${hash}-${account}-0`, "transfer", payer, undefined],
      [`${hash}-${account}-in1`, "paidIn", payer, hold],
      [`${hash}-${account}-1`, "holdCaptured", payer, hold],
    ],
  );
});

test("a change of bank and the other events of a conversion are not deposits, and are not counted", () => {
  const deposits = depositsOf(
    { ...paidIn, payer: account },
    { type: "paidOut", from: payer, payee: account, amount: 1n },
    { type: "holdPaidOut", hold, from: payer, payee: account, amount: 1n },
    { type: "reservesMoved", from: payer, ...payment, payer, payee: account },
    { type: "holdCommitted", hold, from: payer, to: account },
    paidIn,
  );
  assert.deepEqual(
    deposits.map(({ id }) => id),
    [`${hash}-${account}-in0`],
  );
});
