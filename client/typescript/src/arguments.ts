// Guards for the arguments of public methods, which JavaScript programs can reuse, or pass in the wrong place.
import { invalidArgument, TallystickError } from "./errors.js";
import { isObject } from "./json.js";
import { fieldNames } from "./structs.js";

/** Returns a deep copy of data. Unlike structuredClone, it accepts any value, and leaves rejecting it to validation. */
export function copyOf<T>(value: T, copies = new Map<unknown, unknown>()): T {
  if (typeof value !== "object" || value === null) return value;
  if (copies.has(value)) return copies.get(value) as T;
  const copy = Array.isArray(value) ? new Array(value.length) : {};
  copies.set(value, copy);
  // A class can provide a field through a getter. If the copy lacked an optional field, another payment would be made.
  const fields = Array.isArray(value) ? [] : fieldNames.filter((name) => name in value);
  for (const name of new Set([...Object.keys(value), ...fields])) {
    const item: unknown = Reflect.get(value, name);
    // An assignment to __proto__ would hide the property from validation.
    Object.defineProperty(copy, name, { value: copyOf(item, copies), enumerable: true, writable: true, configurable: true });
  }
  return copy as T;
}

/** Starts a generator now, so that it reads its arguments now. An error is thrown by the first iteration. */
export function startNow<T>(start: () => AsyncGenerator<T, void>): AsyncGenerator<T, void> {
  try {
    return start();
  } catch (error) {
    return (async function* () {
      yield await Promise.reject<T>(error);
    })();
  }
}

/** The protection against paying twice that a call applies. */
export interface Honoured {
  hasKey?: (key: unknown) => boolean;
  nonce?: number;
}

/** Returns an error if an argument has an idempotency key or a nonce that the method would ignore. */
export function findMisplaced(method: string, args: unknown[], honoured: Honoured = {}): TallystickError | undefined {
  for (const [name, value] of args.filter(isObject).flatMap(Object.entries)) {
    if (value === undefined || value === null) continue;
    if (/^idempotency[-_]?key$/i.test(name) && !honoured.hasKey?.(value)) {
      const message = `${method} would ignore ${name}; pass the key as in pay({ idempotencyKey, … }) or execute(operation, { idempotencyKey, … })`;
      return new TallystickError("idempotencyKey", message);
    }
    // Only a number can be an account's nonce. Other values are the program's own data.
    if (name === "nonce" && /^(\d{1,16}|0x[0-9a-f]{1,14})$/i.test(String(value)) && Number(value) !== honoured.nonce) {
      return invalidArgument(`${method} would ignore nonce; to choose one, call build(operation, { sender, nonce })`);
    }
  }
  return undefined;
}
