// Makes one call of pay(), for the test of intents in internal/network. Its signer is deterministic.
//
//   TALLY_RPC=URL,… TALLY_PRIVATE_KEY=HEX node sender.mjs --store DIR --idempotency-key KEY --to ADDRESS \
//     --asset ADDRESS --amount UNITS [--reference TEXT] [--valid-for-ms N] [--timeout-ms N]
//
// It prints the receipt or the error as JSON. It exits with 0 if paid, 7 if failed, 8 if the outcome is unknown, and 2 if
// the key is invalid or belongs to another payment.
import { parseArgs } from "node:util";
import { connect, stringifyJson, TallystickError } from "@tallystick/client";
import { DirectoryStore } from "@tallystick/client/node";
import { keySigner } from "./signers.mjs";

const flags = ["store", "idempotency-key", "to", "asset", "amount", "reference", "valid-for-ms", "timeout-ms"];
const { values } = parseArgs({ options: Object.fromEntries(flags.map((name) => [name, { type: "string" }])) });
const number = (name) => (values[name] === undefined ? undefined : Number(values[name]));

try {
  const client = await connect({ nodes: process.env.TALLY_RPC.split(","), store: new DirectoryStore(values.store) });
  const receipt = await client.pay({
    idempotencyKey: values["idempotency-key"],
    signer: keySigner(process.env.TALLY_PRIVATE_KEY),
    to: values.to,
    asset: values.asset,
    amount: BigInt(values.amount),
    reference: values.reference,
    validForMs: number("valid-for-ms"),
    timeoutMs: number("timeout-ms"),
  });
  console.log(stringifyJson(receipt));
} catch (error) {
  if (!(error instanceof TallystickError) || error.code === "invalidArgument") throw error;
  const { code, message, outcome = "unknown", transaction } = error;
  const isKeyError = code === "idempotencyKey" || code === "idempotencyConflict";
  const details = isKeyError ? {} : { outcome, hash: transaction?.hash, raw: transaction?.raw };
  console.log(JSON.stringify({ name: code, message, ...details }));
  process.exitCode = isKeyError ? 2 : { failed: 7, unknown: 8 }[outcome];
}
