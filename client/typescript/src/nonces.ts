const windowSize = 1024; // an account can spend this many nonces, starting at its next one
const draftsPerWindow = 1000;

/** Reserves nonces for one client's uncommitted transactions. Conflicts with other clients are resolved by signing again. */
export class NonceAllocator {
  readonly #expiries = new Map<string, Map<number, number>>(); // sender, then nonce, to the reservation's end in Unix seconds
  #sweepSize = 64;

  /** Reserves the first free nonce from next + skip, or from next if that one is outside the window. */
  reserve(sender: string, next: number, skip: number, validUntil: number): number {
    const reserved = this.#reservations(sender, next);
    let nonce = next + skip;
    while (reserved.has(nonce)) nonce++;
    if (skip > 0 && nonce >= next + windowSize) return this.reserve(sender, next, 0, validUntil);
    reserved.set(nonce, validUntil || Number.POSITIVE_INFINITY);
    return nonce;
  }

  /** Reserves a nonce for a draft. Drafts may never be sent, so they leave some nonces of every window free for payments. */
  reserveForDraft(sender: string, next: number, validUntil: number): number {
    const reserved = this.#reservations(sender, next);
    let nonce = next;
    while (reserved.has(nonce) || (nonce > next && nonce % windowSize >= draftsPerWindow)) nonce++;
    reserved.set(nonce, validUntil || Number.POSITIVE_INFINITY);
    return nonce;
  }

  /** Frees a nonce that no sent transaction uses. */
  release(sender: string, nonce: number): void {
    this.#expiries.get(sender)?.delete(nonce);
  }

  #reservations(sender: string, next: number): Map<number, number> {
    if (this.#expiries.size >= this.#sweepSize) this.#sweep();
    const reserved = this.#expiries.get(sender) ?? new Map<number, number>();
    this.#expiries.set(sender, reserved);
    prune(reserved, next);
    return reserved;
  }

  #sweep(): void {
    for (const [sender, reserved] of this.#expiries) {
      prune(reserved, 0);
      if (reserved.size === 0) this.#expiries.delete(sender);
    }
    this.#sweepSize = 2 * this.#expiries.size + 64;
  }
}

function prune(reserved: Map<number, number>, next: number): void {
  const now = Math.floor(Date.now() / 1000);
  for (const [nonce, validUntil] of reserved) if (nonce < next || validUntil < now) reserved.delete(nonce);
}
