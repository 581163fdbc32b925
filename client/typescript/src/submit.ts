// The retry rule of docs/reference/retries.md: resend only the same bytes, and ask for the outcome after any error.
// No error proves a failure, because the bytes may have reached another node.
import { sameAddress } from "./address.js";
import { fromHex, keccak, toHex } from "./bytes.js";
import { type ErrorCode, type NodeError, PaymentError } from "./errors.js";
import { asNodeError, clearest, isRejection, type Nodes, retryAfterMs } from "./nodes.js";
import { type Outcome, type Receipt, resultCodes, resultShapes } from "./openrpc.js";
import type { SignedTransaction } from "./signed-transaction.js";
import type { Endpoint } from "./transport.js";
import { Backoff } from "./waiting.js";

const receiptWaitMs = 5_000; // how long to wait for one node before sending to the next
const firstRefusalCode = 100; // a lower code does not spend the nonce, so a later block can apply the transaction

// A later block resolves these rejections.
const nonceConflicts: ErrorCode[] = ["duplicateNonce", "nonceSpent", "nonceTooHigh"];

/** Sends a transaction until it is applied, and returns its receipt. Otherwise it throws a PaymentError. */
export async function submit(nodes: Nodes, transaction: SignedTransaction, signal: AbortSignal): Promise<Receipt> {
  const backoff = new Backoff();
  let problem: NodeError | undefined;
  while (!signal.aborted) {
    const errors: NodeError[] = [];
    for (const endpoint of nodes.endpoints) {
      const result = await sendTo(nodes, endpoint, transaction, signal).catch(asNodeError);
      if (!(result instanceof Error)) return result;
      errors.push(result);
      if (isRejection(result)) break;
    }
    if (signal.aborted) break;
    problem = clearest(errors);
    // Under a rate limit, outcome queries would use up the calls that other payments need for sending.
    const receipt = problem.code === "rateLimited" ? undefined : await findOutcome(nodes, transaction, signal);
    if (receipt) return receipt;
    if (!errors.some((error) => error.temporary || nonceConflicts.includes(error.code))) {
      throw new PaymentError("unknown", problem.code, problem.message, { transaction, cause: problem });
    }
    await backoff.pause(signal, retryAfterMs(errors));
  }
  const message = `no receipt arrived in time for ${transaction.hash}${problem ? ` (last error: ${problem.message})` : ""}`;
  throw new PaymentError("unknown", "timeout", message, { transaction, cause: problem ?? signal.reason });
}

async function sendTo(nodes: Nodes, endpoint: Endpoint, transaction: SignedTransaction, signal: AbortSignal): Promise<Receipt> {
  const receipt = await nodes.callOn(endpoint, "ledger_sendRawTransactionSync", [transaction.raw, receiptWaitMs], signal);
  if (receipt.hash !== transaction.hash || receipt.bodyHash !== transaction.bodyHash || !spendsNonceOf(transaction, receipt)) {
    throw endpoint.invalidAnswer("the receipt does not settle this transaction");
  }
  nodes.prefer(endpoint);
  return applied(transaction, receipt);
}

function applied(transaction: SignedTransaction, receipt: Receipt): Receipt {
  if (receipt.status === "applied") return receipt;
  throw new PaymentError("failed", resultCodes[receipt.code] ?? "reasonWithheld", receipt.message, { transaction, receipt });
}

/** Reports whether a receipt is complete and consistent, and belongs to the transaction's sender and nonce. */
export function spendsNonceOf({ tx }: SignedTransaction, receipt: Receipt): boolean {
  return (
    resultShapes.ledger_waitReceipt.fields.every((field) => field in Object(receipt)) &&
    sameAddress(String(receipt.sender), tx.sender) &&
    receipt.nonce === tx.nonce &&
    (receipt.status === "applied" ? receipt.code === 0 : receipt.status === "refused" && receipt.code >= firstRefusalCode)
  );
}

/** Returns a transaction's receipt if it was applied, and otherwise its outcome. It sends nothing. */
export async function outcomeOf(
  nodes: Nodes,
  transaction: SignedTransaction,
  signal: AbortSignal,
): Promise<Receipt | "failed" | "unknown"> {
  try {
    return (await findOutcome(nodes, transaction, signal)) ?? "unknown";
  } catch (error) {
    return error instanceof PaymentError ? error.outcome : "unknown";
  }
}

// findOutcome asks each node. It returns the receipt if the transaction was applied, and undefined while the outcome is open.
async function findOutcome(nodes: Nodes, transaction: SignedTransaction, signal: AbortSignal): Promise<Receipt | undefined> {
  for (const endpoint of nodes.endpoints) {
    const answer = await outcomeOn(nodes, endpoint, transaction, signal).catch(asNodeError);
    if (answer instanceof Error) continue;
    const { outcome, reason, message, receipt } = answer;
    if (receipt?.bodyHash === transaction.bodyHash) return applied(transaction, receipt);
    if (outcome === "failed") {
      throw new PaymentError("failed", reason === "nonceSkipped" ? "nonceTooLow" : (reason as ErrorCode), message, {
        transaction,
      });
    }
    if (reason === "predecessor") throw new PaymentError("unknown", reason, message, { transaction });
  }
  return undefined;
}

// outcomeOn rejects an answer that a faulty gateway has damaged, or taken from another request.
async function outcomeOn(
  nodes: Nodes,
  endpoint: Endpoint,
  transaction: SignedTransaction,
  signal: AbortSignal,
): Promise<Outcome> {
  const answer = await nodes.callOn(endpoint, "ledger_getOutcome", [transaction.tx, transaction.bodyHash], signal);
  if (!isConsistent(transaction, answer))
    throw endpoint.invalidAnswer("the outcome is inconsistent, or is about another transaction");
  const { receipt } = answer;
  if (receipt?.bodyHash === transaction.bodyHash && receipt.hash !== transaction.hash) {
    // Either the body was committed with other signatures, or the hash is damaged.
    const twin = await nodes.callOn(endpoint, "ledger_getTransaction", [receipt.hash], signal);
    const genuine = twin?.partial ? twin.hash === receipt.hash : hashOf(twin?.raw) === receipt.hash;
    if (!genuine) throw endpoint.invalidAnswer("the receipt's transaction does not match its hash");
  }
  return answer;
}

const hashOf = (raw = "") => (/^0x([0-9a-f]{2})+$/.test(raw) ? toHex(keccak(fromHex(raw))) : undefined);

function isConsistent(transaction: SignedTransaction, { outcome, reason, bodyHash, receipt }: Outcome): boolean {
  if (bodyHash !== transaction.bodyHash) return false;
  if (receipt === null)
    return outcome === "unknown" || (outcome === "failed" && (reason === "expired" || reason === "nonceSkipped"));
  if (!spendsNonceOf(transaction, receipt)) return false;
  if (receipt.bodyHash !== bodyHash) return outcome === "failed" && reason === "nonceSpent" && receipt.hash !== transaction.hash;
  return reason === receipt.status && outcome === (reason === "applied" ? "paid" : "failed");
}
