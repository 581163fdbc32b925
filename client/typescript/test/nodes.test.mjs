import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { connect } from "@tallystick/client";
import { Endpoint } from "../dist/transport.js";
import { address, serve, status } from "./fake-node.mjs";

function node(available, state = {}) {
  return { state, ledger_status: () => ({ ...status, ...state }), ledger_getBalance: () => ({ available, held: 0n }) };
}
const failing = (error) => ({ ...node(0n), ledger_getBalance: () => Promise.reject(error) });
const read = async (client) => (await client.balance(address, address)).available;
const lagging = (height) => ({ catchingUp: true, height });

for (const [name, [other, expected]] of Object.entries({
  healthy: [node(2n), 2n],
  "less far behind": [node(2n, lagging(6)), 2n],
  "further behind": [node(2n, lagging(4)), 1n],
  down: [{ admit: () => Promise.reject(new Error("refused")) }, 1n],
  silent: [{ admit: (signal) => once(signal, "abort").then(() => signal.throwIfAborted()) }, 1n],
  pruned: [failing({ code: -32001, data: { name: "unknownHeight" } }), 1n],
  overloaded: [failing({ code: -32002, data: { name: "rateLimited" } }), "rateLimited"],
})) {
  test(`a read chooses between a node that is behind and one that is ${name}`, async (t) => {
    const client = await connect(serve(t, { first: node(1n, lagging(5)), other }));
    assert.equal(await read(client).catch(({ code }) => code), expected);
  });
}

for (const state of [lagging(5), { halted: "upgrade" }]) {
  test(`reads leave a node that later reports ${Object.keys(state)[0]}, and share its status until then`, async (t) => {
    let now = 0;
    t.mock.method(performance, "now", () => now);
    const first = node(1n);
    const { nodes, calls } = serve(t, { first, second: node(2n) });
    const client = await connect({ nodes });
    now += 1000;
    assert.deepEqual(await Promise.all([read(client), read(client)]), [1n, 1n]);
    assert.equal(await read(client), 1n);
    assert.equal(calls.filter(({ method }) => method === "ledger_status").length, 2);
    Object.assign(first.state, state);
    now += 1000;
    assert.equal(await read(client), 2n);
  });
}

test("a gateway's token is sent, but errors omit it and still tell the nodes apart", async (t) => {
  const nodes = ["http://gateway.invalid/one/sesame", "http://gateway.invalid/two?token=sesame"];
  const { mock } = t.mock.method(globalThis, "fetch", async (url) => new Response("", { status: url === nodes[0] ? 503 : 404 }));
  const error = await connect({ nodes }).catch((error) => error);
  assert.deepEqual(new Set(mock.calls.map((call) => call.arguments[0])), new Set(nodes));
  assert.match(error.node, /^http:\/\/gateway.invalid\/…(#2)?$/);
  assert.doesNotMatch(error.message, /sesame/);
  assert.deepEqual(new Endpoint(nodes[1], undefined, [new Endpoint(nodes[0])]).url, "http://gateway.invalid/…#2");
});
