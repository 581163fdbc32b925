// The parts of the native JSON-RPC API that the examples use. docs/RPC.md describes all of it.

export type Hex = `0x${string}`;

export interface Network { networkId: string; chainId: number }
export interface Status extends Network { height: number; blockTime: number; settlementAsset: Hex }
export interface Asset { asset: Hex; symbol: string; decimals: number }
export interface Receipt { hash: Hex; bodyHash: Hex; status: "applied" | "refused"; code: number; message: string; height: number }

// An unsigned transaction has exactly one operation under its name, such as transfer or
// createHold. Amounts are decimal strings in the asset's smallest unit.
export interface Unsigned { sender: string; nonce: number; validUntil?: number; memo?: string; [operation: string]: unknown }

export interface TypedData {
  types: Record<string, { name: string; type: string }[]>;
  primaryType: string;
  domain: { name: string; version: string; chainId: number; verifyingContract: Hex };
  message: Record<string, unknown>;
}

// call makes one request to one node. A JSON-RPC error is thrown with its code and data.
export async function call<T>(node: string, method: string, ...params: unknown[]): Promise<T> {
  const response = await fetch(node, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ jsonrpc: "2.0", id: 1, method, params }),
    signal: AbortSignal.timeout(15_000),
  });
  if (!response.ok) throw new Error(`${method}: HTTP ${response.status}: ${await response.text()}`);
  const { result, error } = await response.json();
  if (error) throw Object.assign(new Error(error.message), { code: error.code, data: error.data });
  return result;
}

// read tries each node in turn and returns the first result.
export async function read<T>(nodes: string[], method: string, ...params: unknown[]): Promise<T> {
  const errors = [];
  for (const node of nodes) {
    try {
      return await call<T>(node, method, ...params);
    } catch (error) {
      errors.push(error);
    }
  }
  throw new AggregateError(errors, `${method} failed on every node`);
}
