// One subscription to receipts, over one WebSocket.
import { openWebSocket } from "#websocket";
import { isObject } from "./json.js";
import type { Cursor, Notice, Receipt } from "./openrpc.js";
import type { Endpoint } from "./transport.js";

const silenceLimitMs = 30_000; // a node with new blocks sends a notice at least every ten seconds
const maxBufferedLength = 8 << 20;

/**
 * A WebSocket to one node. Everything that it returns belongs to one history, because a recovery restarts the node. Every
 * failure is a NodeError.
 *
 * A WebSocket cannot be paused, so it is closed if the reader falls too far behind. The reader then receives the buffered
 * notices, and resubscribes from the last one. The notice that exceeds the limit is kept, so one of any size makes progress.
 */
export class Socket {
  readonly #socket: WebSocket;
  readonly #buffer: string[] = [];
  #bufferedLength = 0;
  #lastId = 0;
  #ended: { cause: unknown } | undefined;
  #wake = () => {};
  readonly #abort = () => this.close(this.signal?.reason);

  constructor(
    readonly endpoint: Endpoint,
    private readonly signal: AbortSignal | undefined,
  ) {
    this.#socket = openWebSocket(endpoint.target, endpoint.apiKey);
    this.#socket.onopen = () => this.#wake();
    this.#socket.onmessage = ({ data }) => this.#receive(String(data));
    this.#socket.onerror = (event) => this.close((event as ErrorEvent).error ?? "the WebSocket failed");
    this.#socket.onclose = () => this.close();
    signal?.addEventListener("abort", this.#abort);
    if (signal?.aborted) this.#abort();
  }

  /** Makes one call at a time. Notices that arrive before the response stay in the buffer. */
  async call(method: string, params: unknown[]): Promise<unknown> {
    await this.#until(() => this.#socket.readyState === this.#socket.OPEN);
    this.#socket.send(JSON.stringify({ jsonrpc: "2.0", id: ++this.#lastId, method, params }));
    for (let at = 0; ; at++) {
      const { id, result, error, method: notified } = await this.#peek(at);
      if (notified) continue;
      this.#remove(at);
      if (isObject(error)) throw this.endpoint.errorOf(error);
      if (id !== this.#lastId) throw this.endpoint.invalidAnswer(`${method} got no response`);
      return result;
    }
  }

  /** Yields the notices of receipts until the subscription ends, and then throws. */
  async *subscribe(filter: { account?: string; cursor?: Cursor }): AsyncGenerator<Notice, never> {
    await this.call("ledger_subscribe", ["receipts", filter]);
    for (;;) {
      const { method, params } = await this.#peek(0);
      this.#remove(0);
      if (method !== "ledger_subscription") continue;
      const notice = (isObject(params) ? params.result : undefined) as Notice | undefined;
      if (notice?.error) throw this.endpoint.errorOf(notice.error);
      if (!notice || !Number.isSafeInteger(notice.cursor?.height) || !Number.isSafeInteger(notice.cursor.index)) {
        throw this.endpoint.invalidAnswer("a notice has no cursor");
      }
      yield notice;
    }
  }

  /** Yields the receipts that `subscribe` has not yielded yet, if they have arrived and their JSON matches a pattern. */
  *buffered(pattern: RegExp): Generator<Receipt, void> {
    for (const text of this.#buffer) {
      if (!pattern.test(text)) continue;
      try {
        const { receipt } = (this.endpoint.parse(text, "a WebSocket message").params as { result: Notice }).result;
        if (receipt) yield receipt;
      } catch {
        return; // subscribe handles an invalid message in its turn
      }
    }
  }

  close(cause: unknown = "the WebSocket was closed"): void {
    if (this.#ended) return;
    this.#ended = { cause };
    this.signal?.removeEventListener("abort", this.#abort);
    this.#socket.close();
    this.#wake();
  }

  async #peek(at: number): Promise<Record<string, unknown>> {
    await this.#until(() => this.#buffer.length > at);
    return this.endpoint.parse(this.#buffer[at] as string, "a WebSocket message");
  }

  #remove(at: number): void {
    const text = at === 0 ? this.#buffer.shift() : this.#buffer.splice(at, 1)[0];
    this.#bufferedLength -= text?.length ?? 0;
  }

  #receive(text: string): void {
    if (this.#ended) return;
    this.#buffer.push(text);
    this.#bufferedLength += text.length;
    if (this.#bufferedLength > maxBufferedLength) this.close("the reader fell behind");
    this.#wake();
  }

  async #until(ready: () => boolean): Promise<void> {
    while (!ready()) {
      if (this.#ended) throw this.endpoint.unreachable(this.#ended.cause);
      const timer = setTimeout(() => this.close(`no message arrived for ${silenceLimitMs} ms`), silenceLimitMs);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      clearTimeout(timer);
    }
  }
}
