// The retry rule: store the signed transaction before sending it, resend only the same bytes,
// ask ledger_getOutcome after any error, and sign under a new nonce only after "failed".
import { randomInt } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { keccak256 } from "ethers";
import { Journal } from "./journal.js";
import { type Receipt, type Status, call, read } from "./ledger.js";
import { type Signed, nativePrefix } from "./transaction.js";

export interface Options { nodes: string[]; journalDirectory: string; timeoutMs: number }

// "failed" means that the transaction can never be paid. "unknown" means that it may have been
// paid or may be paid later.
export type Outcome = { hash: string } & (
  | { outcome: "paid"; receipt: Receipt }
  | { outcome: "failed"; reason: string; message: string }
  | { outcome: "unknown"; message: string }
);

// Sign must make the transaction unique: with the payment ID in its memo or reference, or with
// uniqueGasLimit. ethers and viem sign deterministically, so two equal payments that pick the
// same nonce would otherwise be one transaction, and both would report its receipt.
export type Sign = (nonce: number, status: Status) => Promise<Signed>;

// uniqueGasLimit distinguishes Ethereum transactions, which have no memo. Gas is never charged.
export const uniqueGasLimit = () => BigInt(randomInt(1_000_000, 2 ** 48));

// pay makes the payment with this ID at most once, however often it is called. If it throws or
// the outcome is unknown, call it again with the same ID.
export async function pay(options: Options, id: string, sender: string, sign: Sign): Promise<Outcome> {
  const journal = new Journal(options.journalDirectory, id);
  const stored = journal.count();
  for (let n = Math.max(stored, 1), minNonce = 0; ; n++) {
    if (n > stored) {
      const status = await read<Status>(options.nodes, "ledger_status");
      const { nextNonce } = await read<{ nextNonce: number }>(options.nodes, "ledger_getAccount", sender);
      journal.add(n, await sign(Math.max(nextNonce, minNonce), status));
    }
    const attempt = journal.load(n);
    console.error(`sending payment ${id} as ${attempt.hash}`);
    const result = await settle(options, attempt);
    if (result.outcome !== "failed" || result.reason !== "nonceSpent") return result;
    minNonce = attempt.tx.nonce + 1; // a concurrent payment took this nonce
  }
}

// settle sends a stored transaction to each node in turn until its outcome is known, every node
// rejects it, or the timeout passes. It never throws.
export async function settle({ nodes, timeoutMs }: Options, attempt: Signed): Promise<Outcome> {
  const { raw, hash } = attempt;
  const deadline = Date.now() + timeoutMs;
  let message = "no node returned a receipt";
  for (;;) {
    let rejections = 0;
    for (const node of nodes) {
      try {
        const receipt = await call<Receipt>(node, "ledger_sendRawTransactionSync", raw, 5_000);
        if (receipt?.hash === hash && receipt.status === "applied") return { outcome: "paid", hash, receipt };
      } catch (error: any) {
        // No error proves failure: the bytes may have reached this node or another one.
        message = error.message;
        if (isRejection(error)) rejections++;
      }
      const result = await finalOutcome(node, attempt).catch(() => undefined);
      if (result) return result;
    }
    if (rejections === nodes.length || Date.now() >= deadline) return { outcome: "unknown", hash, message };
    await sleep(250);
  }
}

// isRejection reports whether an immediate resend is pointless. Nonce conflicts are worth
// waiting for, because the next block resolves them.
const isRejection = (error: any) =>
  error.data?.name === "predecessor" || error.code === -32003 && !["duplicateNonce", "nonceSpent"].includes(error.data?.name);

interface Answer { outcome: string; reason: string; message: string; bodyHash: string; receipt: Receipt | null }

// finalOutcome asks ledger_getOutcome. It returns undefined if the outcome is unknown, or if the
// answer is inconsistent or about another transaction, as it can be behind a faulty gateway.
async function finalOutcome(node: string, { raw, hash, tx, bodyHash }: Signed): Promise<Outcome | undefined> {
  // The stored body hash tells the node which network the transaction was signed for.
  const { outcome, reason, message, receipt, ...answer } = await call<Answer>(node, "ledger_getOutcome", tx, bodyHash);
  if (answer.bodyHash !== bodyHash) return undefined;
  if (!receipt) return outcome === "failed" && ["expired", "nonceSkipped"].includes(reason) ? { outcome, hash, reason, message } : undefined;

  const sameBody = receipt.bodyHash === bodyHash;
  if (receipt.hash !== hash) {
    // A damaged hash must not be mistaken for another transaction.
    const other = await call<{ raw: string }>(node, "ledger_getTransaction", receipt.hash);
    if (keccak256(other.raw) !== receipt.hash || sameBody === (reason === "nonceSpent")) return undefined;
    // Equal Ethereum payments share a body hash, so only the transaction hash identifies this one.
    if (!sameBody || !raw.startsWith(nativePrefix)) {
      return { outcome: "failed", hash, reason: "nonceSpent", message: `transaction ${receipt.hash} spent the nonce` };
    }
  }
  if (outcome === "paid" && receipt.status === "applied") return { outcome, hash: receipt.hash, receipt };
  return outcome === "failed" && receipt.status === "refused" ? { outcome, hash, reason: "refused", message } : undefined;
}
