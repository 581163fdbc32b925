// Nodes that answer a mocked fetch.
import { resultShapes } from "../dist/openrpc.js";

export const network = { networkId: "test", chainId: 7077 };
export const address = `0x${"1".repeat(40)}`;

/** Adds the fields that a method's result must have. */
export const complete = (method, result) => ({
  ...Object.fromEntries(resultShapes[method].fields.map((name) => [name, 0])),
  ...result,
});

export const status = complete("ledger_status", network);
