// Chooses a nonce under which a transaction passes simulation. Nothing is signed yet, so every error here is definite.
import { sameAddress } from "./address.js";
import { type ErrorCode, NodeError, rpcCodes, TallystickError } from "./errors.js";
import { asNodeError, clearest, isRejection, type Nodes, retryAfterMs } from "./nodes.js";
import { NonceAllocator } from "./nonces.js";
import { type Authority, resultCodes, type Simulation, type UnsignedTransaction } from "./openrpc.js";
import { bodyHash } from "./transaction.js";
import type { Endpoint } from "./transport.js";
import { alongside, Backoff } from "./waiting.js";

const firstStateCode = 20; // lower result codes do not depend on the ledger's state

/** Reports whether another transaction has made a nonce unusable. */
export const isLostNonce = (code: ErrorCode) => code === "nonceSpent" || code === "nonceTooLow";

/** Returns an account's next nonce. */
export async function nextNonce(endpoint: Endpoint, address: string, signal?: AbortSignal): Promise<number> {
  const account = await endpoint.call("ledger_getAccountInfo", [address], signal);
  return account?.nextNonce ?? 0;
}

/**
 * The range of nonces from which a payment picks one at random. It widens after each conflict: if competing senders all
 * retried with the account's next nonce, only one would succeed per block.
 */
export class NonceSkip {
  #limit = 0;

  widen(): void {
    this.#limit = Math.min(Math.max(4 * this.#limit, 16), 256);
  }

  pick(): number {
    return Math.floor(Math.random() * (this.#limit + 1));
  }
}

export interface Preparation {
  /** Its nonce is replaced. */
  tx: UnsignedTransaction;
  signers: string[];
  skip: NonceSkip;
  signal: AbortSignal;
}

export class Preparer {
  readonly nonces = new NonceAllocator();
  readonly #maySubmit = new Set<Endpoint>();

  constructor(private readonly nodes: Nodes) {}

  /** Returns the transaction with a reserved nonce. */
  async prepare(preparation: Preparation): Promise<UnsignedTransaction> {
    const { skip, signal } = preparation;
    const backoff = new Backoff();
    for (;;) {
      const errors: NodeError[] = [];
      for (const endpoint of this.nodes.endpoints) {
        const result = await this.#prepareOn(endpoint, preparation).catch(asNodeError);
        if (!(result instanceof Error)) return result;
        if (isLostNonce(result.code)) skip.widen();
        else if (isRejection(result) && !mayPassLater(result)) throw result;
        errors.push(result);
      }
      const cause = clearest(errors);
      if (!errors.some(mayPassLater)) throw cause;
      await backoff.pause(signal, retryAfterMs(errors));
      if (signal.aborted)
        throw new TallystickError("timeout", `no node accepted payments in time (last error: ${cause.message})`, { cause });
    }
  }

  /** Rejects a transaction that is invalid in any state, such as one whose reference is too long. */
  async checkFields(tx: UnsignedTransaction): Promise<void> {
    const result = await this.nodes.call("ledger_simulate", [tx]).catch(asNodeError);
    if (result instanceof NodeError) {
      if (result.code !== "notPermitted") throw result; // a bound API key cannot simulate what others must also sign
    } else if (result.code > 0 && result.code < firstStateCode) {
      throw new TallystickError(resultCodes[result.code] ?? "invalidField", result.message);
    }
  }

  async #prepareOn(endpoint: Endpoint, { tx: template, signers, skip, signal }: Preparation): Promise<UnsignedTransaction> {
    const { sender, validUntil = 0 } = template;
    const next = await alongside(
      this.#checkNode(endpoint, signal),
      endpoint.share(`nonce ${sender}`, signal, (signal) => nextNonce(endpoint, sender, signal)),
    );
    const tx = { ...template, nonce: this.nonces.reserve(sender, next, skip.pick(), validUntil) };
    try {
      const simulation = await endpoint.call("ledger_simulate", [tx], signal);
      if (simulation.status !== "notIncludable") checkSigners(simulation.authorisers, signers);
      if (simulation.code !== 0) throw refusal(endpoint, simulation);
      if (simulation.bodyHash !== bodyHash(this.nodes.network, tx))
        throw endpoint.invalidAnswer("it simulated another transaction");
    } catch (error) {
      this.nonces.release(sender, tx.nonce);
      throw error;
    }
    this.nodes.prefer(endpoint);
    return tx;
  }

  async #checkNode(endpoint: Endpoint, signal: AbortSignal): Promise<void> {
    const { halted, catchingUp } = await this.nodes.recentStatus(endpoint, signal); // a successor may have replaced the network
    const from = { node: endpoint.url, rpcCode: rpcCodes.unavailable };
    if (halted) throw new NodeError("halted", halted, from);
    if (catchingUp) throw new NodeError("catchingUp", `node ${endpoint.url} is catching up with the network`, from);
    await this.#checkSubmitScope(endpoint, signal);
  }

  // The probe contains no transaction. The same error for a real submission would leave the outcome unknown.
  async #checkSubmitScope(endpoint: Endpoint, signal: AbortSignal): Promise<void> {
    if (!endpoint.apiKey || this.#maySubmit.has(endpoint)) return;
    const result = await endpoint
      .share("scope", signal, (signal) => endpoint.request("ledger_sendRawTransaction", [], signal))
      .catch(asNodeError);
    if (result instanceof NodeError && (result.code === "scopeMissing" || result.temporary)) throw result;
    this.#maySubmit.add(endpoint);
  }
}

const mayPassLater = (error: NodeError) => error.temporary || isLostNonce(error.code) || error.code === "nonceTooHigh";

function refusal({ url }: Endpoint, { code, message, leg, address }: Simulation): NodeError {
  return new NodeError(resultCodes[code] ?? "reasonWithheld", message, {
    node: url,
    rpcCode: rpcCodes.rejected,
    data: { code, leg, address },
  });
}

// checkSigners applies the ledger's rule: every account must reach its threshold, and every signer must be necessary.
function checkSigners(authorities: Authority[], signers: string[]): void {
  const unsatisfied = (present: string[]) => authorities.find((authority) => !isSatisfied(authority, present));
  const lacking = unsatisfied(signers);
  if (lacking) throw new TallystickError("unauthorized", `the signers do not reach the threshold of account ${lacking.account}`);
  const surplus = authorities.length > 0 && signers.find((_, i) => !unsatisfied(signers.toSpliced(i, 1)));
  if (surplus) throw new TallystickError("superfluousSignature", `the transaction does not need the signature of ${surplus}`);
}

function isSatisfied({ account, keys, threshold }: Authority, signers: string[]): boolean {
  const signed = (address: string) => signers.some((signer) => sameAddress(signer, address));
  if (keys.length === 0) return signed(account);
  return keys.reduce((weight, key) => weight + (signed(key.address) ? key.weight : 0), 0) >= threshold;
}
