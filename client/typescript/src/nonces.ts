/** Reserves nonces for one client's uncommitted transactions. Conflicts with other clients are resolved by signing again. */
export class NonceAllocator {
  readonly #expiries = new Map<string, Map<number, number>>(); // sender, then nonce, to the reservation's end in Unix seconds
  #sweepSize = 64;

  /** Reserves the first free nonce from next + skip. A validUntil of 0 never expires. */
  reserve(sender: string, next: number, skip: number, validUntil: number): number {
    if (this.#expiries.size >= this.#sweepSize) this.#sweep();
    const reserved = this.#expiries.get(sender) ?? new Map<number, number>();
    this.#expiries.set(sender, reserved);
    prune(reserved, next);
    let nonce = next + skip;
    while (reserved.has(nonce)) nonce++;
    reserved.set(nonce, validUntil || Number.POSITIVE_INFINITY);
    return nonce;
  }

  /** Frees a nonce that no sent transaction uses. */
  release(sender: string, nonce: number): void {
    this.#expiries.get(sender)?.delete(nonce);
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
