// Verifies the deliveries of a node's webhooks.
import { equalBytes } from "@noble/curves/utils.js";
import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { concat, fromHex, utf8 } from "./bytes.js";
import { invalidArgument, TallystickError } from "./errors.js";
import { parseJson } from "./json.js";
import type { Cursor, Notice } from "./openrpc.js";
import type { Network } from "./typed-data.js";

/** The body of a webhook request. A node can deliver a notice more than once. */
export interface WebhookDelivery extends Network {
  deliveryId: string;
  webhook: string;
  cursor: Cursor;
  notices: Notice[];
}

export interface WebhookRequest {
  /** The request's body exactly as it arrived, not parsed. */
  body: Uint8Array | string;
  /** The `Tallystick-Signature` header. */
  signature: string | string[] | null | undefined;
  /** The contents of the webhook's `secret_file`. While you rotate the secret, pass both. */
  secret: string | readonly string[];
  /** The current time in milliseconds. Defaults to `Date.now()`. */
  now?: number;
}

const toleranceMs = 300_000;

/** Checks a request's signature and time, and returns its delivery. Otherwise it throws an error with the code `invalidWebhook`. */
export function verifyWebhook({ body, signature, secret, now = Date.now() }: WebhookRequest): WebhookDelivery {
  const secrets = [secret].flat().map((text) => (typeof text === "string" ? keyOf(text) : ""));
  if (secrets.length === 0 || secrets.includes("")) throw invalidArgument("the webhook's secret is missing or empty");
  const bytes = typeof body === "string" ? utf8(body) : body;
  if (!ArrayBuffer.isView(bytes)) throw invalidArgument("the webhook's body must be the raw bytes or text, not parsed JSON");

  const [, seconds, sum] = /^t=(\d{1,12}),v1=([0-9a-f]{64})$/.exec(String(signature)) ?? [];
  if (!seconds || !sum) throw invalid("the Tallystick-Signature header is missing or malformed");
  const signed = concat([utf8(`${seconds}.`), bytes]);
  if (!secrets.some((key) => equalBytes(hmac(sha256, utf8(key), signed), fromHex(sum)))) {
    throw invalid("the webhook's signature does not match its body and secret");
  }
  if (!(Math.abs(now - Number(seconds) * 1000) <= toleranceMs))
    throw invalid("the webhook's time is more than five minutes from the current time");
  return parseJson(new TextDecoder().decode(bytes)) as WebhookDelivery;
}

// keyOf trims a secret as the node does, which removes only the final line endings from a file of several lines.
function keyOf(secret: string): string {
  const trimmed = secret.replace(/^[\s\u0085\u200b\u200e\u200f\u2060]+|[\s\u0085\u200b\u200e\u200f\u2060]+$/g, "");
  return /\p{Cc}/u.test(trimmed) ? secret.replace(/[\r\n]+$/, "") : trimmed;
}

const invalid = (message: string) => new TallystickError("invalidWebhook", message);
