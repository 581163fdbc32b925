import assert from "node:assert/strict";
import { test } from "node:test";
import { HoldReferences } from "../dist/hold-references.js";
import { Nodes } from "../dist/nodes.js";
import { network, serve, status, address as to } from "./fake-node.mjs";

const receiptOf = (type, height, index, holds) => ({
  height,
  index,
  events: holds.map((hold) => ({ type, hold, to, reference: hold })),
});
const created = { events: [], receipt: receiptOf("holdCreated", 2, 0, ["alice"]) };
const node = (height, ledger_getHistory) => ({
  ledger_status: () => ({ ...status, height }),
  ledger_getHold: () => null,
  ledger_getAuthority: () => ({}),
  ledger_getHistory,
});
const fails = (code, name) => () => Promise.reject({ code, data: { name } });
const http = (status, error) => () => new Response(error && JSON.stringify({ error }), { status });
const gateway = (answer) => ({ ...node(9, answer), ledger_getHold: answer });
const kinds = {
  archive: node(9, (_, { cursor }) => (cursor === "older" ? { items: [created], next: null } : { items: [], next: "older" })),
  pruned: node(9, fails(-32001, "notKept")),
  lagging: node(1, fails(-32001, "unknownHeight")),
  limited: node(9, fails(-32002, "rateLimited")),
  revoked: node(9, fails(-32000, "keyUnknown")),
  bound: node(9, fails(-32000, "notPermitted")),
  unbound: { ...node(9, fails(-32000, "notPermitted")), ledger_getAuthority: fails(-32000, "notPermitted") },
  down: { admit: () => Promise.reject(new Error("refused")) },
  forbidding: gateway(http(403)),
  filtering: gateway(http(200, { code: -32601 })),
  failing: gateway(http(502)),
  throttling: gateway(http(429)),
  erring: gateway(http(200, { code: -32603 })),
};

async function referencesOf(t, served, holds) {
  const nodes = await Nodes.connect(serve(t, served).nodes, undefined, network);
  const deposits = holds.map((hold) => ({ hold, to }));
  await new HoldReferences(nodes, new Set([to])).complete(receiptOf("holdCaptured", 9, 0, holds), deposits);
  return deposits.map(({ holdReference }) => holdReference);
}

for (const [names, expected] of [
  [["pruned", "lagging", "revoked", "forbidding", "archive"], "alice"],
  [["pruned", "bound"], undefined],
  [["filtering"], undefined],
  [["forbidding", "down"], undefined],
  [["pruned", "lagging"], "retry catchingUp"],
  [["pruned", "down"], "retry unreachable"],
  [["limited", "forbidding"], "retry rateLimited"],
  [["failing"], "retry answer"],
  [["throttling"], "retry answer"],
  [["erring"], "retry answer"],
  [["revoked"], "throw keyUnknown"],
  [["pruned", "revoked"], "throw keyUnknown"],
  [["unbound"], "throw notPermitted"],
]) {
  test(`the reference of an ended hold, on nodes that are ${names}`, async (t) => {
    const references = referencesOf(t, Object.fromEntries(names.map((name) => [name, kinds[name]])), ["alice"]);
    assert.deepEqual(await references.catch(({ code, temporary }) => [`${temporary ? "retry" : "throw"} ${code}`]), [expected]);
  });
}

test("a gateway that starts to refuse every method has an outage", async (t) => {
  const flaky = gateway(() => {
    flaky.ledger_status = http(404);
    return flaky.ledger_status();
  });
  await assert.rejects(referencesOf(t, { flaky }, ["alice"]), { temporary: true });
});

test("a pruned hold waits for one minute of each outage of another node", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const served = { pruned: kinds.pruned, other: kinds.down };
  const references = new HoldReferences(await Nodes.connect(serve(t, served).nodes, undefined, network), new Set([to]));
  for (const [seconds, other, expected] of [
    [0, "down", "unreachable"],
    [59, "down", "unreachable"],
    [61, "down", undefined],
    [63, "down", undefined],
    [65, "pruned", undefined],
    [67, "down", "unreachable"],
    [3600, "down", "unreachable"],
  ]) {
    now = seconds * 1000;
    served.other = kinds[other];
    const completed = references.complete(receiptOf("holdCaptured", 9, 0, ["alice"]), [{ hold: "alice", to }]);
    assert.equal(await completed.catch(({ code }) => code), expected, `after ${seconds} s`);
  }
});

test("a node that no longer withholds deposits is asked at most twice per receipt", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const nodes = await Nodes.connect(serve(t, { pruned: kinds.pruned, other: kinds.down }).nodes, undefined, network);
  const references = new HoldReferences(nodes, new Set([to]));
  const names = ["alice", "bob", "carol"];
  const deposits = names.map((hold) => ({ hold, to }));
  const complete = () => references.complete(receiptOf("holdCaptured", 9, 0, names), deposits);
  await assert.rejects(complete(), { code: "unreachable" });
  now = 61_000;
  const { mock } = t.mock.method(nodes, "recentStatus");
  await complete();
  assert.equal(mock.calls.filter((call) => call.arguments[0].url.includes("other")).length, 2);
});

const holds = Array.from({ length: 40 }, (_, i) => `order ${i}`);
for (const [name, creations] of [
  ["together", [receiptOf("holdCreated", 2, 0, holds)]],
  ["separately", holds.map((hold, i) => receiptOf("holdCreated", 2, i, [hold]))],
]) {
  test(`each receipt is downloaded once for holds that were created ${name}, and captured in two batches`, async (t) => {
    const chain = [receiptOf("holdCaptured", 9, 0, holds), receiptOf("holdCaptured", 5, 0, holds), ...creations];
    const downloads = [];
    const archive = node(9, (hold, { cursor = "10.0" }) => {
      const [height, order] = cursor.split(".").map(Number);
      const page = chain.filter((r) => (r.height - height || r.index + 1 - order) < 0 && r.events.some((e) => e.hold === hold));
      downloads.push(...page);
      return { items: page.map((receipt) => ({ events: [], receipt })), next: null };
    });
    assert.deepEqual(await referencesOf(t, { archive }, holds), holds);
    assert.deepEqual(downloads, chain.slice(1));
  });
}
