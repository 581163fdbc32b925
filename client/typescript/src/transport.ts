// JSON-RPC over HTTP with one node.
import { concat } from "./bytes.js";
import { invalidArgument, messageOf, NodeError, rpcCodes } from "./errors.js";
import { guardHiddenSupply } from "./hidden-supply.js";
import { isObject, parseJson, stringifyJson } from "./json.js";
import { type Methods, type NoticeError, resultShapes } from "./openrpc.js";
import { Pacer } from "./pacer.js";
import { SharedTasks, withTimeout } from "./waiting.js";

export type Method = keyof Methods;
export type Params<M extends Method> = Methods[M]["params"];
export type Result<M extends Method> = Methods[M]["result"];

export const requestTimeoutMs = 10_000;
export const maxResponseBytes = 64 << 20;

// The schema has these fields as optional, but a result that lacks one would be mistaken for "no problem".
function lacksWarnings(method: Method, result: unknown): boolean {
  if (!isObject(result)) return false;
  if (method === "ledger_simulate") return !Array.isArray(result.inactivePayees);
  return method === "ledger_getProposal" && (result.status === "open" || result.status === "waiting") && !result.dryRun;
}

// The calls that each payment makes. Under a rate limit, a program's other calls do not wait for them.
const bulkMethods = ["ledger_findPayment", "ledger_getAccountInfo", "ledger_simulate", "ledger_sendRawTransactionSync"];

// The HTTP statuses below 500, and the JSON-RPC codes, with which a gateway reports a timeout, a limit or an outage.
const transientCodes = [408, 425, 429, -32002, -32005, -32603];

class GatewayRefusal extends NodeError {}

/** Reports whether a node lacks a method, or a gateway has declined the call without indicating an outage. */
export const isNotOffered = (error: NodeError) => error.rpcCode === rpcCodes.methodNotFound || error instanceof GatewayRefusal;

function isRefusal(status: number, error: unknown): boolean {
  const code = isObject(error) ? Number(error.code) : undefined;
  if (code === rpcCodes.methodNotFound || status === 501) return true;
  if (status === 200) return code !== undefined && !transientCodes.includes(code);
  return status >= 400 && status < 500 && !transientCodes.includes(status);
}

const redact = (url: URL) => (url.href === `${url.origin}/` ? url.href : `${url.origin}/…`);

export class Endpoint {
  /** Identifies the node in errors. It omits the URL's path and query, which may contain a gateway's token. */
  readonly url: string;
  readonly #target: string;
  readonly #apiKey: string | undefined;
  readonly #pacer = new Pacer();
  readonly #shared = new SharedTasks();

  /** A key in the path, as in `https://HOST/key/KEY`, takes precedence over apiKey. `earlier` are the client's other nodes so far. */
  constructor(address: string, apiKey?: string, earlier: readonly Endpoint[] = []) {
    const url = URL.canParse(address) ? new URL(address) : undefined;
    if (!url || !["http:", "https:"].includes(url.protocol) || url.username || url.password) {
      throw invalidArgument("a node must be an HTTP or HTTPS URL without a user name, such as http://127.0.0.1:8545");
    }
    const [, path, key] = /^(.*\/)key\/([^/]+)\/?$/.exec(url.pathname) ?? [];
    if (path) url.pathname = path;
    this.#target = url.href;
    const shown = redact(url);
    const ambiguous = earlier.some((other) => other.url === shown && other.#target !== url.href);
    this.url = ambiguous ? `${shown}#${earlier.length + 1}` : shown;
    this.#apiKey = key ?? apiKey;
    if (this.#apiKey !== undefined && !/^[!-~]+$/.test(this.#apiKey))
      throw invalidArgument("the API key is empty or has invalid characters");
  }

  /** The URL to connect to, without its API key. */
  get target(): string {
    return this.#target;
  }

  get apiKey(): string | undefined {
    return this.#apiKey;
  }

  /** Makes one request. Every failure is a NodeError. */
  async call<M extends Method>(method: M, params: Params<M>, signal?: AbortSignal): Promise<Result<M>> {
    const result = await this.request(method, params, signal);
    const { nullable, fields } = resultShapes[method];
    const valid = result === null ? nullable : fields.every((field) => isObject(result) && field in result);
    if (!valid || lacksWarnings(method, result)) throw this.invalidAnswer(`the result of ${method} is incomplete`);
    guardHiddenSupply(method, result);
    return result as Result<M>;
  }

  /** Like call, without checking the parameters or the result. */
  request(method: string, params: unknown[], signal?: AbortSignal): Promise<unknown> {
    return this.#pacer.run(bulkMethods.includes(method), signal, () => this.#exchange(method, params, signal));
  }

  /** Asks a question, unless one with the same name is already waiting for its answer. Callers must not modify the answer. */
  share<T>(name: string, signal: AbortSignal | undefined, question: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return this.#shared.run(name, signal, question).catch((error) => {
      throw signal?.aborted && error === signal.reason ? this.unreachable(error) : error;
    });
  }

  async #exchange(method: string, params: unknown[], signal?: AbortSignal): Promise<unknown> {
    const { status, text, redirect } = await this.#post(stringifyJson({ jsonrpc: "2.0", id: 1, method, params }), signal);
    let reply: Record<string, unknown> = {};
    try {
      reply = this.parse(text, `HTTP status ${status}`);
      if (isObject(reply.error)) throw this.errorOf(reply.error);
      if (status !== 200 || reply.result === undefined) throw this.invalidAnswer(`HTTP status ${status}, without a result`);
      return reply.result;
    } catch (error) {
      if (!(error instanceof NodeError)) throw error;
      const mayBeCausedByRedirect = error.code === "answer" || (error.code === "keyMissing" && this.#apiKey !== undefined);
      if (!mayBeCausedByRedirect) throw error;
      const message = redirect ? this.#describeRedirect(redirect, status) : error.message;
      const Failure = error.code === "answer" && isRefusal(status, reply.error) ? GatewayRefusal : NodeError;
      throw new Failure(error.code, message, { node: this.url, rpcCode: error.rpcCode, data: error.data, cause: error.cause });
    }
  }

  // fetch turns most redirected requests into a GET, and sends no API key to another origin. The target's path and query are
  // omitted, because they may contain a token.
  #describeRedirect(target: URL, status: number): string {
    const slash = target.pathname === `${new URL(this.#target).pathname}/` ? " (the same path, ending in a slash)" : "";
    const advice = "use the URL of the node's JSON-RPC endpoint itself, or correct the proxy";
    return `node ${this.url} redirected the request to ${redact(target)}${slash}, which gave no result (HTTP status ${status}): ${advice}`;
  }

  parse(text: string, context: string): Record<string, unknown> {
    try {
      const message = parseJson(text);
      if (!isObject(message)) throw new SyntaxError("not an object");
      return message;
    } catch (cause) {
      throw this.invalidAnswer(`${context}, not in JSON-RPC format; check that the URL is a node's JSON-RPC endpoint`, cause);
    }
  }

  /** Converts a JSON-RPC error. An error without a name comes from a gateway, and says nothing about the call. */
  errorOf({ code, message, data }: Partial<NoticeError>): NodeError {
    if (typeof data?.name !== "string") return this.invalidAnswer(`error ${code}: ${message}`);
    return new NodeError(data.name, data.hint ? `${message}: ${data.hint}` : `${message}`, {
      node: this.url,
      rpcCode: code,
      data,
    });
  }

  invalidAnswer(problem: string, cause?: unknown): NodeError {
    return new NodeError("answer", `node ${this.url} sent an invalid response: ${problem}`, { node: this.url, cause });
  }

  unreachable(cause: unknown): NodeError {
    const reason = messageOf((cause as Error | undefined)?.cause ?? cause); // fetch wraps the system's error
    return new NodeError("unreachable", `node ${this.url} did not respond: ${reason}`, { node: this.url, cause });
  }

  async #post(body: string, parent?: AbortSignal): Promise<{ status: number; text: string; redirect: URL | undefined }> {
    const headers = { "content-type": "application/json", ...(this.#apiKey && { authorization: `Bearer ${this.#apiKey}` }) };
    try {
      return await withTimeout(requestTimeoutMs, parent, async (signal) => {
        const response = await fetch(this.#target, { method: "POST", headers, body, signal });
        const redirect = response.redirected ? new URL(response.url) : undefined;
        return { status: response.status, text: await readText(response), redirect };
      });
    } catch (cause) {
      throw this.unreachable(cause);
    }
  }
}

async function readText(response: Response): Promise<string> {
  const reader = response.body?.getReader();
  const chunks = [];
  for (let size = 0; ;) {
    const chunk = (await reader?.read())?.value;
    if (!chunk) return new TextDecoder().decode(concat(chunks));
    size += chunk.length;
    if (size > maxResponseBytes) {
      await reader?.cancel();
      throw new RangeError("the response exceeds 64 MiB");
    }
    chunks.push(chunk);
  }
}
