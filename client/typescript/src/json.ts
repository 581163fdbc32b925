// JSON as the node writes it, in which amounts are decimal strings. In memory they are bigints.
import { amountFields } from "./openrpc.js";

// These names are amounts only in a bank's position. A hold's `committed`, for example, is a boolean.
const positionFields = new Set(["reserve", "committed", "uncommitted"]);

/** Like `JSON.stringify`, but writes each bigint as a decimal string. */
export function stringifyJson(value: unknown, indent?: number): string {
  return JSON.stringify(value, (_, item) => (typeof item === "bigint" ? item.toString() : item), indent);
}

/** Like `JSON.parse`, but reads the API's amount fields as bigints. */
export function parseJson(text: string): unknown {
  return JSON.parse(text, function (name, item) {
    const isAmount = amountFields.has(name) || (positionFields.has(name) && "uncommitted" in this);
    if (!isAmount) return item;
    if (typeof item !== "string" || !/^(0|[1-9]\d{0,38})$/.test(item)) throw new SyntaxError(`${name} is not an amount`);
    return BigInt(item);
  });
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
