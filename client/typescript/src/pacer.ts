// Spaces the calls to a node that has refused one for load. Otherwise retries would compete for the few calls that it allows.
import { NodeError } from "./errors.js";
import { sleep } from "./waiting.js";

const tickMs = 50;
const maxPauseMs = 1_000;
const quietMs = 1_000; // pacing ends when the queue is empty, and the last refusal is this old
const maxRepeats = 3;

/** Reports whether a node refused a call only because it received too many. */
export const isOverload = (error: unknown): error is NodeError =>
  error instanceof NodeError && (error.code === "rateLimited" || error.code === "busy");

export class Pacer {
  readonly #urgent = new Set<() => void>();
  readonly #bulk = new Set<() => void>();
  #callsPerTick = 1;
  #pauseMs: number | undefined; // set if the node has refused a call since the last tick
  #pacedUntil = 0;
  #releasing = false;

  /**
   * Runs a call at once, unless the node is overloaded. Bulk calls then wait for all others. The refusal that starts the pacing
   * is thrown, so that the caller can try another node. A call that has waited is repeated without losing its place.
   */
  async run<T>(isBulk: boolean, signal: AbortSignal | undefined, call: () => Promise<T>): Promise<T> {
    const isPaced = this.#releasing || performance.now() < this.#pacedUntil;
    for (let repeats = 0; ; repeats++) {
      if (isPaced && !signal?.aborted) await this.#wait(isBulk && repeats === 0 ? this.#bulk : this.#urgent, signal);
      try {
        return await call();
      } catch (error) {
        if (!isOverload(error)) throw error;
        this.#pauseMs = Math.min(Number(error.data.retryAfterMs) || 0, maxPauseMs);
        this.#pacedUntil = performance.now() + quietMs;
        if (!isPaced || repeats === maxRepeats) throw error;
      }
    }
  }

  #wait(queue: Set<() => void>, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const start = () => {
        queue.delete(start);
        signal?.removeEventListener("abort", start);
        resolve();
      };
      queue.add(start);
      signal?.addEventListener("abort", start);
      if (!this.#releasing) void this.#release();
    });
  }

  // release halves the rate after a refusal, and otherwise raises it while calls are waiting.
  async #release(): Promise<void> {
    this.#releasing = true;
    while (this.#urgent.size + this.#bulk.size > 0) {
      await sleep(tickMs);
      const pauseMs = this.#pauseMs;
      this.#pauseMs = undefined;
      if (pauseMs !== undefined) this.#callsPerTick = Math.max(this.#callsPerTick / 2, 1);
      if (pauseMs !== undefined && pauseMs > tickMs) await sleep(pauseMs - tickMs);
      const waiting = [...this.#urgent, ...this.#bulk];
      for (const start of waiting.slice(0, this.#callsPerTick)) start();
      if (waiting.length > this.#callsPerTick) this.#callsPerTick *= 1.25;
    }
    this.#releasing = false;
  }
}
