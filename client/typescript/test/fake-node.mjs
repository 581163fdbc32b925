// Nodes that answer a mocked fetch.
import { bodyHash, parseJson, stringifyJson } from "@tallystick/client";
import { fromHex, keccak, toHex } from "../dist/bytes.js";
import { resultShapes } from "../dist/openrpc.js";
import { timingOf } from "../dist/transaction.js";

export const network = { networkId: "test", chainId: 7077 };
export const address = `0x${"1".repeat(40)}`;

/** Adds the fields that a method's result must have. */
export const complete = (method, result) => ({
  ...Object.fromEntries(resultShapes[method].fields.map((name) => [name, 0])),
  ...result,
});

export const status = complete("ledger_status", { ...network, height: 9, earliestHeight: 1 });

const hash = `0x${"2".repeat(64)}`;

/** The answers of a healthy node that applies every transaction that it has simulated. */
export function healthyNode() {
  const simulated = new Map();
  const node = {
    nextNonce: 0,
    applied: [],
    ledger_status: () => status,
    ledger_findPayment: () => ({ status: "none" }),
    ledger_getAccountInfo: () => ({ nextNonce: node.nextNonce }),
    ledger_simulate(tx) {
      if (tx.nonce > node.nextNonce + 1023) throw { code: -32003, data: { name: "nonceTooHigh" } };
      simulated.set(tx.nonce, tx);
      return { status: "applied", bodyHash: bodyHash(network, tx), authorisers: [], inactivePayees: [] };
    },
    ledger_sendRawTransactionSync(raw) {
      const tx = simulated.get(timingOf(fromHex(raw)).nonce);
      node.applied.push(tx);
      node.nextNonce = Math.max(node.nextNonce, tx.nonce + 1);
      const hashes = { hash: toHex(keccak(fromHex(raw))), bodyHash: bodyHash(network, tx), blockHash: hash };
      return { ...hashes, sender: tx.sender, nonce: tx.nonce, status: "applied" };
    },
  };
  return node;
}

/**
 * Serves nodes, given by their host names, and returns their URLs and the list of calls. A node's method returns the result
 * or a Response, or throws the JSON-RPC error. Its optional method `admit` runs before each call.
 */
export function serve(t, nodes) {
  const calls = [];
  t.mock.method(globalThis, "fetch", async (url, { body, signal }) => {
    signal.throwIfAborted();
    const [host, { method, params }] = [new URL(url).hostname.split(".")[0], parseJson(body)];
    const call = { host, method, params };
    calls.push(call);
    try {
      await nodes[host].admit?.(signal);
      const result = await nodes[host][method](...params);
      if (result instanceof Response) return result;
      return new Response(stringifyJson({ result: result && complete(method, result) }));
    } catch (error) {
      if (!error.data) throw error;
      call.error = error.data.name;
      return Response.json({ error });
    }
  });
  return { calls, nodes: Object.keys(nodes).map((host) => `http://${host}.invalid`) };
}
