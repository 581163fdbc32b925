// Makes one call of pay() or balance(), for the tests of all clients in test/network. Its signer is deterministic.
//
//   TALLY_RPC=URL,… TALLY_PRIVATE_KEY=HEX node sender.mjs --store DIR --idempotency-key KEY --to ADDRESS \
//     --asset ADDRESS --amount UNITS [--reference TEXT] [--valid-for-ms N] [--timeout-ms N] [--skip-lookup] [--network ID:CHAIN_ID]
//     [--since TIME]
//   TALLY_RPC=URL,… node sender.mjs --balance-of ADDRESS --asset ADDRESS
//
// It prints the receipt or the error as JSON. It exits with 0 if paid, 7 if failed, 8 if the outcome is unknown, and 2 if
// the key is invalid, belongs to another payment, or was paid in a lost block.
import { parseArgs } from "node:util";
import { connect, stringifyJson, TallystickError } from "@tallystick/client";
import { DirectoryStore } from "@tallystick/client/node";
import { keySigner } from "./signers.mjs";

const flags = [
  "store",
  "idempotency-key",
  "to",
  "asset",
  "amount",
  "reference",
  "valid-for-ms",
  "timeout-ms",
  "balance-of",
  "network",
  "since",
];
const options = Object.fromEntries(flags.map((name) => [name, { type: "string" }]));
const { values } = parseArgs({ options: { ...options, "skip-lookup": { type: "boolean" } } });
const number = (name) => (values[name] === undefined ? undefined : Number(values[name]));
const nodes = process.env.TALLY_RPC.split(",");

async function balance() {
  const client = await connect({ nodes });
  return client.balance(values["balance-of"], values.asset);
}

async function pay() {
  const [networkId, chainId] = values.network?.split(":") ?? [];
  const network = networkId && { networkId, chainId: Number(chainId) };
  const client = await connect({ nodes, network, store: new DirectoryStore(values.store) });
  return client.pay({
    idempotencyKey: values["idempotency-key"],
    signer: keySigner(process.env.TALLY_PRIVATE_KEY),
    to: values.to,
    asset: values.asset,
    amount: BigInt(values.amount),
    reference: values.reference,
    validForMs: number("valid-for-ms"),
    timeoutMs: number("timeout-ms"),
    since: values.since && new Date(values.since),
    skipLookup: values["skip-lookup"],
  });
}

try {
  console.log(stringifyJson(await (values["balance-of"] ? balance() : pay())));
} catch (error) {
  if (!(error instanceof TallystickError) || error.code === "invalidArgument") throw error;
  const { code, message, outcome = "unknown", transaction } = error;
  const isKeyError = ["idempotencyKey", "idempotencyConflict", "historyChanged"].includes(code);
  const details = isKeyError ? {} : { outcome, hash: transaction?.hash, raw: transaction?.raw };
  console.log(JSON.stringify({ name: code, message, ...details }));
  process.exitCode = isKeyError ? 2 : { failed: 7, unknown: 8 }[outcome];
}
