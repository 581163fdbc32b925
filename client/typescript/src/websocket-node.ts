// A WebSocket client (RFC 6455) for text messages. The WebSocket of Node.js accepts messages above 64 MiB, omits the reason
// for a failure, and stays connected after close() if the node is silent. The package ws fails in an ES module bundle.
import { createHash, randomBytes } from "node:crypto";
import { type ClientRequest, request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import type { Duplex } from "node:stream";
import { maxResponseBytes } from "./transport.js";

const acceptSuffix = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
const opcodes = { continuation: 0, text: 1, close: 8, ping: 9, pong: 10 };
const finalBit = 0x80;
const maskBit = 0x80;

export function openWebSocket(url: string, apiKey: string | undefined): WebSocket {
  if (!process.versions.bun) return new NodeWebSocket(url, apiKey) as unknown as WebSocket;
  // Bun's node:http cannot upgrade a connection, but its own WebSocket accepts headers.
  const BunWebSocket = WebSocket as unknown as new (url: string, options: { headers: object }) => WebSocket;
  return new BunWebSocket(url.replace(/^http/, "ws"), { headers: apiKey ? { authorization: `Bearer ${apiKey}` } : {} });
}

// NodeWebSocket has the members of WebSocket that subscriptions use.
class NodeWebSocket {
  readonly OPEN = 1;
  readyState = 0;
  onopen = () => {};
  onmessage = (_: { data: string }) => {};
  onerror = (_: { error: unknown }) => {};
  onclose = () => {};
  readonly #request: ClientRequest;
  #socket: Duplex | undefined;

  constructor(url: string, apiKey: string | undefined) {
    const key = randomBytes(16).toString("base64");
    const headers = {
      connection: "Upgrade",
      upgrade: "websocket",
      "sec-websocket-version": "13",
      "sec-websocket-key": key,
      ...(apiKey && { authorization: `Bearer ${apiKey}` }),
    };
    const fail = (error: unknown) => {
      this.onerror({ error });
      this.close();
    };
    this.#request = (url.startsWith("https:") ? httpsRequest : httpRequest)(url, { headers, agent: false })
      .on("error", fail)
      .on("response", ({ statusCode = 0 }) => {
        const outcome = statusCode >= 300 && statusCode < 400 ? "redirected" : "refused";
        fail(new Error(`the WebSocket was ${outcome} with HTTP status ${statusCode}`));
      })
      .on("upgrade", (response, socket, head) => {
        this.#socket = socket.on("error", fail).setNoDelay();
        socket.unshift(head);
        this.#run(socket, response, key).then(() => this.close(), fail);
      })
      .end();
  }

  send(text: string): void {
    this.#write(opcodes.text, Buffer.from(text));
  }

  close(): void {
    if (this.readyState > this.OPEN) return;
    this.#write(opcodes.close, Buffer.alloc(0));
    this.readyState = 3;
    (this.#socket ?? this.#request).destroy();
    this.onclose();
  }

  async #run(socket: Duplex, { headers }: IncomingMessage, key: string): Promise<void> {
    const accept = createHash("sha1").update(`${key}${acceptSuffix}`).digest("base64");
    if (headers["sec-websocket-accept"] !== accept) throw new Error("the WebSocket handshake is invalid");
    this.readyState = this.OPEN;
    this.onopen();
    const read = readerOf(socket);
    for (let parts: Buffer[] = [], size = 0; ;) {
      const { isFinal, opcode, payload } = await readFrame(read, maxResponseBytes - size);
      if (opcode === opcodes.close) return;
      if (opcode === opcodes.ping) this.#write(opcodes.pong, payload);
      if (opcode === opcodes.ping || opcode === opcodes.pong) continue;
      if (opcode !== (parts.length > 0 ? opcodes.continuation : opcodes.text)) throw new Error("a WebSocket frame is not text");
      parts.push(payload);
      size += payload.length + 1; // empty frames count too
      if (!isFinal) continue;
      this.onmessage({ data: Buffer.concat(parts).toString() });
      [parts, size] = [[], 0];
    }
  }

  // Requests are small, so the 64-bit form of the length is never needed.
  #write(opcode: number, payload: Buffer): void {
    if (this.readyState !== this.OPEN) return;
    const { length } = payload;
    if (length > 0xffff) throw new RangeError("a WebSocket frame to send exceeds 64 KiB");
    const header = [finalBit | opcode, ...(length < 126 ? [maskBit | length] : [maskBit | 126, length >> 8, length & 0xff])];
    const mask = randomBytes(4);
    this.#socket?.write(Buffer.concat([Buffer.from(header), mask, payload.map((byte, i) => byte ^ mask.readUInt8(i % 4))]));
  }
}

async function readFrame(read: (length: number) => Promise<Buffer>, maxLength: number) {
  const [first = 0, second = 0] = await read(2);
  if (first & 0x70 || second & maskBit) throw new Error("a WebSocket frame is masked, or uses an extension");
  let length = second;
  if (second === 126) length = (await read(2)).readUInt16BE();
  if (second === 127) length = Number((await read(8)).readBigUInt64BE());
  if (length > maxLength) throw new Error("a WebSocket message exceeds 64 MiB");
  return { isFinal: first >= finalBit, opcode: first & 0x0f, payload: await read(length) };
}

// readerOf returns a function that reads an exact number of bytes.
function readerOf(socket: Duplex): (length: number) => Promise<Buffer> {
  const chunks = socket[Symbol.asyncIterator]();
  let unread = Buffer.alloc(0);
  return async (length) => {
    const parts = [unread];
    for (let size = unread.length; size < length;) {
      const { done, value } = await chunks.next();
      if (done) throw new Error("the connection was closed");
      parts.push(value);
      size += value.length;
    }
    const all = parts.length > 1 ? Buffer.concat(parts) : unread;
    unread = all.subarray(length);
    return all.subarray(0, length);
  };
}
