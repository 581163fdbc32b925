import assert from "node:assert/strict";
import { test } from "node:test";
import { HoldReferences } from "../dist/hold-references.js";
import { Nodes } from "../dist/nodes.js";
import { address as hold, network, serve, status } from "./fake-node.mjs";

const created = { events: [], receipt: { events: [{ type: "holdCreated", hold, reference: "alice" }] } };
const node = (height, ledger_getHistory) => ({
  ledger_status: () => ({ ...status, height }),
  ledger_getHold: () => null,
  ledger_getHistory,
});
const kinds = {
  archive: node(9, (_, { cursor }) => (cursor ? { items: [created], next: null } : { items: [], next: "older" })),
  pruned: node(9, () => Promise.reject({ code: -32001, data: { name: "notKept" } })),
  lagging: node(1, () => ({ items: [], next: null })),
  limited: node(9, () => Promise.reject({ code: -32002, data: { name: "rateLimited" } })),
};

for (const [names, expected] of [
  [["pruned", "lagging", "archive"], "alice"],
  [["pruned", "lagging"], undefined],
  [["lagging"], "catchingUp"],
  [["limited", "pruned"], "rateLimited"],
]) {
  test(`the reference of an ended hold, on nodes that are ${names}`, async (t) => {
    const { nodes } = serve(t, Object.fromEntries(names.map((name) => [name, kinds[name]])));
    const references = new HoldReferences(await Nodes.connect(nodes, undefined, network));
    assert.equal(await references.find(hold, 9).catch(({ code }) => code), expected);
  });
}
