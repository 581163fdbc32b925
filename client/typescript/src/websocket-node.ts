// Node.js 20 has no WebSocket of its own.
import NodeWebSocket from "ws";
import { maxResponseBytes } from "./transport.js";

export function openWebSocket(url: string, apiKey: string | undefined): WebSocket {
  const headers = apiKey ? { authorization: `Bearer ${apiKey}` } : {};
  return new NodeWebSocket(url.replace(/^http/, "ws"), { headers, maxPayload: maxResponseBytes }) as unknown as WebSocket;
}
