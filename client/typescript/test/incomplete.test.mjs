import assert from "node:assert/strict";
import { test } from "node:test";
import { connect } from "@tallystick/client";
import { address, complete, healthyNode, network, serve } from "./fake-node.mjs";

test("a simulation without inactivePayees is an invalid answer", async (t) => {
  const result = complete("ledger_simulate", { status: "applied", inactivePayees: [] });
  const { nodes } = serve(t, { a: { ...healthyNode(), ledger_simulate: () => Response.json({ result }) } });
  const client = await connect({ nodes, network });
  const simulate = () => client.call("ledger_simulate", { sender: address, nonce: 0, noop: {} });
  assert.deepEqual((await simulate()).inactivePayees, []);
  delete result.inactivePayees;
  await assert.rejects(simulate(), { code: "answer" });
});

test("an open or waiting proposal without dryRun is an invalid answer", async (t) => {
  const proposals = [{ status: "open" }, { status: "waiting" }, { status: "open", dryRun: { code: 0 } }, { status: "executed" }];
  const { nodes } = serve(t, { a: { ...healthyNode(), ledger_getProposal: (number) => proposals[number] } });
  const client = await connect({ nodes, network });
  for (const number of [0, 1]) await assert.rejects(client.call("ledger_getProposal", number), { code: "answer" });
  for (const number of [2, 3]) assert.equal((await client.call("ledger_getProposal", number)).status, proposals[number].status);
});
