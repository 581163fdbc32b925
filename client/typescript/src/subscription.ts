// One subscription to receipts, over one WebSocket.
import { openWebSocket } from "#websocket";
import { isObject } from "./json.js";
import type { Nodes } from "./nodes.js";
import type { Cursor, Notice, Status } from "./openrpc.js";
import type { Endpoint } from "./transport.js";

const silenceLimitMs = 30_000; // a node with new blocks sends a notice at least every ten seconds
const maxBufferedLength = 8 << 20;

/** Yields notices until the subscription ends, and then throws a NodeError. */
export async function* subscribe(
  nodes: Nodes,
  endpoint: Endpoint,
  filter: { account?: string; cursor?: Cursor },
  signal?: AbortSignal,
): AsyncGenerator<Notice, never> {
  const socket = new Socket(endpoint, signal);
  try {
    // A load balancer can route the WebSocket to another node than the HTTP requests.
    nodes.checkNetwork(endpoint, Object(await socket.call("ledger_status", [])) as Status);
    await socket.call("ledger_subscribe", ["receipts", filter]);
    for (;;) {
      const { method, params } = await socket.read();
      if (method !== "ledger_subscription") continue;
      const notice = (isObject(params) ? params.result : undefined) as Notice | undefined;
      if (notice?.error) throw endpoint.errorOf(notice.error);
      if (!notice || !Number.isSafeInteger(notice.cursor?.height) || !Number.isSafeInteger(notice.cursor.index)) {
        throw endpoint.invalidAnswer("a notice has no cursor");
      }
      yield notice;
    }
  } finally {
    socket.close();
  }
}

// Socket turns a WebSocket's events into reads. A WebSocket cannot be paused, so it is closed if the reader falls too far
// behind. The reader then receives the buffered messages, and resubscribes from the last one.
class Socket {
  readonly #socket: WebSocket;
  readonly #buffer: string[] = [];
  #bufferedLength = 0;
  #ended: { cause: unknown } | undefined;
  #wake = () => {};
  readonly #abort = () => this.close(this.signal?.reason);

  constructor(
    private readonly endpoint: Endpoint,
    private readonly signal: AbortSignal | undefined,
  ) {
    this.#socket = openWebSocket(endpoint.url, endpoint.apiKey);
    this.#socket.onopen = () => this.#wake();
    this.#socket.onmessage = ({ data }) => this.#receive(String(data));
    this.#socket.onerror = (event) => this.close((event as ErrorEvent).error ?? "the WebSocket failed");
    this.#socket.onclose = () => this.close();
    signal?.addEventListener("abort", this.#abort);
    if (signal?.aborted) this.#abort();
  }

  async call(method: string, params: unknown[]): Promise<unknown> {
    await this.#until(() => this.#socket.readyState === this.#socket.OPEN);
    this.#socket.send(JSON.stringify({ jsonrpc: "2.0", id: 1, method, params }));
    const { id, result, error } = await this.read();
    if (isObject(error)) throw this.endpoint.errorOf(error);
    if (id !== 1) throw this.endpoint.invalidAnswer(`${method} got no response`);
    return result;
  }

  async read(): Promise<Record<string, unknown>> {
    await this.#until(() => this.#buffer.length > 0);
    const text = this.#buffer.shift() as string;
    this.#bufferedLength -= text.length;
    return this.endpoint.parse(text, "a WebSocket message");
  }

  close(cause: unknown = "the WebSocket was closed"): void {
    if (this.#ended) return;
    this.#ended = { cause };
    this.signal?.removeEventListener("abort", this.#abort);
    this.#socket.close();
    this.#wake();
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
