// Validates a transaction, and converts it to the message of its typed data. The signed digest and the native
// encoding are both derived from that message.
import { parseAddress, zeroAddress } from "./address.js";
import { invalidArgument } from "./errors.js";
import { isObject } from "./json.js";
import type { UnsignedTransaction } from "./openrpc.js";
import { actionNames, type Field, fieldsOf, itemType, operationNames, structName } from "./structs.js";

export type Value = string | number | boolean | Value[] | Message;
export type Message = { [field: string]: Value };

export const zeroHash = `0x${"0".repeat(64)}`;
const zeroValues: Record<string, unknown> = { address: zeroAddress, string: "", bool: false, uint64: 0 };
const roles = ["validator", "issuer", "registrar", "auditor"]; // in the order of their bits

export function toMessage(tx: UnsignedTransaction): { operation: string; message: Message } {
  if (!isObject(tx)) throw invalidArgument("a transaction must be an object");
  const { sender, nonce, validUntil, memo, ...rest } = tx;
  const [operation, given] = onlyEntry(rest, operationNames, "a transaction must have exactly one operation");
  const header = { sender, nonce, validUntil, memo };
  const misplaced = Object.keys(header).find((name) => name in given);
  if (misplaced) throw invalidArgument(`${operation} has no field ${misplaced}`);
  const fields = operation === "propose" ? groupActions(given) : given;
  return { operation, message: convert(structName(operation), { ...header, ...fields }, operation) as Message };
}

// onlyEntry reads an object of the form { name: { fields } }.
function onlyEntry(object: unknown, names: string[], rule: string): [string, Record<string, unknown>] {
  const entries = Object.entries(object ?? {});
  const [name = "", fields] = entries[0] ?? [];
  if (entries.length === 1 && names.includes(name) && isObject(fields)) return [name, fields];
  throw invalidArgument(`${rule}, but it has: ${entries.map(([key]) => key).join(", ") || "none"}`);
}

// groupActions gives a proposal one list for each kind of action, and the sequence of their kind numbers.
function groupActions({ actions, votingPeriod, delay, ...unknown }: Record<string, unknown>): Record<string, unknown> {
  if (!Array.isArray(actions) || Object.keys(unknown).length > 0) {
    throw invalidArgument("propose must have exactly the fields actions, votingPeriod and delay");
  }
  const lists: Record<string, unknown[]> = {};
  const order = actions.map((action) => {
    const [name, fields] = onlyEntry(action, actionNames, "an item of actions must have exactly one action");
    lists[name] = [...(lists[name] ?? []), fields];
    return actionNames.indexOf(name) + 1;
  });
  return { ...lists, order, votingPeriod, delay };
}

function convert(type: string, value: unknown, path: string): Value {
  const [item, fields] = [itemType(type), fieldsOf(type)];
  if (fields) return convertStruct(fields, value, path);
  if (!item) return convertScalar(type, value, path);
  if (!Array.isArray(value)) throw invalidArgument(`${path} must be an array`);
  return Array.from(value, (element, i) => convert(item, element, `${path}[${i}]`));
}

function convertStruct(fields: Field[], value: unknown, path: string): Message {
  if (!isObject(value)) throw invalidArgument(`${path} must be an object`);
  const unknown = Object.keys(value).find((key) => !fields.some(({ name }) => name === key));
  if (unknown !== undefined) throw invalidArgument(`${path} has no field ${unknown}`);
  return Object.fromEntries(fields.map((field) => [field.name, convertField(field, value[field.name], `${path}.${field.name}`)]));
}

function convertField({ name, type, optional }: Field, value: unknown, path: string): Value {
  if (value === undefined && !optional) throw invalidArgument(`${path} is missing`);
  if (value === undefined) return convert(type, zeroValues[type] ?? [], path);
  if (name === "consensusKey" && value === "") return zeroHash;
  if (name !== "roles") return convert(type, value, path);
  if (!Array.isArray(value) || value.some((role) => !roles.includes(role)))
    throw invalidArgument(`${path} must list roles: ${roles}`);
  return value.reduce((bits, role) => bits | (1 << roles.indexOf(role)), 0);
}

function convertScalar(type: string, value: unknown, path: string): Value {
  const expect = (valid: boolean, form: string) => {
    if (!valid) throw invalidArgument(`${path} must be ${form}`);
  };
  switch (type) {
    case "address":
      return parseAddress(value, path);
    case "bool":
      expect(typeof value === "boolean", "true or false");
      return value as boolean;
    case "string":
      expect(typeof value === "string" && value.isWellFormed(), "a string of valid Unicode");
      return value as string;
    case "bytes20":
      expect(typeof value === "string" && /^[0-9a-f]{40}$/.test(value), "a node ID: 40 lower-case hexadecimal digits");
      return `0x${value}`;
    case "bytes32":
      expect(typeof value === "string" && /^0x[0-9a-fA-F]{64}$/.test(value), "0x and 64 hexadecimal digits");
      return (value as string).toLowerCase();
    case "uint128":
      expect(typeof value === "bigint" && BigInt.asUintN(128, value) === value, "a bigint from 0 to 2^128 - 1; see parseAmount");
      return String(value);
  }
  const bits = Math.min(Number(type.slice("uint".length)), 53);
  expect(
    typeof value === "number" && Number.isInteger(value) && value >= 0 && value < 2 ** bits,
    `a whole number below 2^${bits}`,
  );
  return bits > 32 ? String(value) : (value as number);
}
