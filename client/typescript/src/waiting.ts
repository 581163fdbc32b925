// Timeouts, pauses and queues that an AbortSignal can end.

/** Runs a task with a signal that aborts after a timeout, when the parent signal does, or when the task calls `cancel`. */
export async function withTimeout<T>(
  ms: number,
  parent: AbortSignal | undefined,
  task: (signal: AbortSignal, cancel: () => void) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  const abort = () => controller.abort(parent?.reason);
  const maxDelayMs = 2 ** 31 - 1; // setTimeout fires immediately for a longer delay
  const timer = setTimeout(
    () => controller.abort(new DOMException(`timed out after ${ms} ms`, "TimeoutError")),
    Math.min(ms, maxDelayMs),
  );
  if (parent?.aborted) abort();
  parent?.addEventListener("abort", abort);
  try {
    return await task(controller.signal, abort);
  } finally {
    clearTimeout(timer);
    parent?.removeEventListener("abort", abort);
  }
}

/** Resolves after a delay, or as soon as the signal aborts. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return withTimeout(ms, signal, aborted);
}

/** Resolves when the signal aborts. */
export async function aborted(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await new Promise((resolve) => signal.addEventListener("abort", resolve));
}

/** Randomised pauses between retries, which double up to two seconds. */
export class Backoff {
  #ms = 25;

  pause(signal: AbortSignal | undefined, atLeastMs = 0): Promise<void> {
    this.#ms = Math.min(2 * this.#ms, 2000);
    return sleep(Math.max(atLeastMs, this.#ms * (0.5 + Math.random() / 2)), signal);
  }
}

/** Limits how many tasks run at once. The others start in order of arrival. */
export class Semaphore {
  #free: number;
  readonly #queue = new Set<() => void>();

  constructor(limit: number) {
    this.#free = limit;
  }

  /** A task whose signal aborts starts at once, so that it can report the cancellation in its own terms. */
  async run<T>(signal: AbortSignal | undefined, task: () => Promise<T>): Promise<T> {
    if (this.#free > 0 || signal?.aborted) this.#free--;
    else await this.#wait(signal);
    try {
      return await task();
    } finally {
      const [next] = this.#queue;
      if (++this.#free > 0) next?.();
    }
  }

  #wait(signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const start = () => {
        this.#free--;
        this.#queue.delete(start);
        signal?.removeEventListener("abort", start);
        resolve();
      };
      this.#queue.add(start);
      signal?.addEventListener("abort", start);
    });
  }
}

/** Awaits two calls that are already running, and returns the second result. The first call's error takes precedence. */
export async function alongside<T>(first: Promise<unknown>, second: Promise<T>): Promise<T> {
  second.catch(() => {});
  await first;
  return second;
}

/** Runs a task for each item at once. Each gets its own signal, because Node.js warns if one has more than ten listeners. */
export async function settleAll<T>(
  items: T[],
  parent: AbortSignal | undefined,
  task: (item: T, signal: AbortSignal) => Promise<void>,
): Promise<PromiseSettledResult<void>[]> {
  parent?.throwIfAborted();
  const runs = items.map((item) => ({ item, controller: new AbortController() }));
  const abort = () => {
    for (const { controller } of runs) controller.abort(parent?.reason);
  };
  parent?.addEventListener("abort", abort);
  try {
    return await Promise.allSettled(runs.map(({ item, controller }) => task(item, controller.signal)));
  } finally {
    parent?.removeEventListener("abort", abort);
  }
}

/** Lets concurrent callers share the task that is running for a key. The task is aborted when its last caller has left. */
export class SharedTasks {
  readonly #running = new Map<string, { result: Promise<unknown>; controller: AbortController; callers: number }>();

  /** It throws the signal's reason if the signal aborts. */
  async run<T>(key: string, signal: AbortSignal | undefined, task: (signal: AbortSignal) => Promise<T>): Promise<T> {
    signal?.throwIfAborted();
    const controller = new AbortController();
    const shared = this.#running.get(key) ?? { result: task(controller.signal), controller, callers: 0 };
    this.#running.set(key, shared);
    shared.callers++;
    let leave = () => {};
    try {
      return await new Promise<T>((resolve, reject) => {
        leave = () => reject(signal?.reason);
        signal?.addEventListener("abort", leave);
        (shared.result as Promise<T>).then(resolve, reject);
      });
    } finally {
      signal?.removeEventListener("abort", leave);
      if (--shared.callers === 0) {
        this.#running.delete(key);
        shared.controller.abort();
      }
    }
  }
}
