// Generates src/openrpc.ts from the node's OpenRPC document. Run it with `npm run generate`.
import { readFileSync, writeFileSync } from "node:fs";

export const source = new URL("../../../rpc/openrpc.json", import.meta.url);
export const target = new URL("../src/openrpc.ts", import.meta.url);

// The package computes typed data itself, and only deposits() uses subscriptions.
const omittedMethods = ["ledger_typedData", "ledger_subscribe", "ledger_unsubscribe"];
const extraSchemas = ["Notice", "ErrorData"];
const primitives = { string: "string", integer: "number", number: "number", boolean: "boolean", null: "null" };

const referenced = (schema) => schema.$ref?.split("/").at(-1);
const typeName = (name) =>
  name === "Symbol" ? "AssetSymbol" : name.replace(/^Event_(.)(.*)/, (_, a, b) => `${a.toUpperCase()}${b}Event`);
const comment = (text, indent = "") => (text ? `${indent}/** ${text.replaceAll("*/", "* /")} */\n` : "");

function typeOf(schema) {
  if (schema.$ref) return typeName(referenced(schema));
  if ("const" in schema) return JSON.stringify(schema.const);
  if (schema.enum) return schema.enum.map((value) => JSON.stringify(value)).join(" | ");
  if (schema.oneOf) return schema.oneOf.map(typeOf).join(" | ");
  if (schema.type === "array") return `Array<${typeOf(schema.items)}>`;
  if (schema.properties) return objectType(schema.properties, schema.required ?? []);
  if (schema.type in primitives) return primitives[schema.type];
  throw new Error(`unsupported schema ${JSON.stringify(schema)}`);
}

function objectType(properties, required) {
  const lines = Object.entries(properties).map(
    ([name, field]) => `${comment(field.description, "  ")}  ${name}${required.includes(name) ? "" : "?"}: ${typeOf(field)};\n`,
  );
  return lines.length ? `{\n${lines.join("")}}` : "Record<string, never>";
}

function declaration(name, schema) {
  if (name === "UnsignedTransaction") return transactionTypes(schema);
  if (name === "Asset") return assetType(schema);
  if (name === "Amount")
    return "/** A whole number of the asset's smallest unit, below 2^128. */\nexport type Amount = bigint;\n";
  return `${comment(schema.description)}export type ${typeName(name)} = ${typeOf(schema)};\n`;
}

// src/hidden-supply.ts defines the fields that a node omits.
function assetType({ properties, required, description }) {
  const note = `${description} If \`partial\` is true, reading \`supply\` or \`holds\` throws.`;
  return `${comment(note)}export type Asset = ${objectType(properties, [...required, "supply", "holds"])};\n`;
}

// The document expresses "exactly one operation" as optional fields with a oneOf constraint.
function transactionTypes({ properties, required, oneOf, description }) {
  const names = oneOf.map((choice) => choice.required[0]);
  const pick = (isOperation) =>
    Object.fromEntries(Object.entries(properties).filter(([name]) => names.includes(name) === isOperation));
  return [
    `/** The fields of each operation, by name. */\nexport type Operations = ${objectType(pick(true), names)};\n`,
    "/** One operation, keyed by its name. */\nexport type Operation = { [Name in keyof Operations]: Pick<Operations, Name> }[keyof Operations];\n",
    `${comment(description)}export type UnsignedTransaction = Operation & ${objectType(pick(false), required)};\n`,
  ].join("\n");
}

function methodType({ name, summary, params, result }) {
  const list = params.map((param) => `${param.name}${param.required ? "" : "?"}: ${typeOf(param.schema)}`).join(", ");
  return `${comment(summary, "  ")}  ${name}: { params: [${list}]; result: ${typeOf(result.schema)} };\n`;
}

function resultShape({ name, result }, schemas) {
  const choices = result.schema.oneOf ?? [result.schema];
  const { required = [] } = schemas[referenced(choices[0])];
  return `  ${name}: { nullable: ${choices.some((choice) => choice.type === "null")}, fields: ${JSON.stringify(required)} },\n`;
}

function visit(value, callback) {
  if (value === null || typeof value !== "object") return;
  callback(value);
  for (const child of Object.values(value)) visit(child, callback);
}

function reachable(methods, schemas) {
  const names = new Set(extraSchemas);
  const add = (schema) => schema.$ref && names.add(referenced(schema));
  for (const { params, result } of methods) visit([params, result], add);
  for (const name of names) visit(schemas[name], add); // the loop also reaches the names that it adds
  return [...names].sort();
}

// The JSON decoder recognises amounts by field name, so no other field may share such a name. It has a separate rule for BankPosition.
function amountFields(names, all) {
  const schemas = names.filter((name) => name !== "BankPosition").map((name) => all[name]);
  const [amounts, others] = [new Set(), new Set()];
  visit(schemas, ({ properties = {} }) => {
    for (const [name, field] of Object.entries(properties)) (referenced(field) === "Amount" ? amounts : others).add(name);
  });
  const ambiguous = [...amounts].filter((name) => others.has(name));
  if (ambiguous.length) throw new Error(`these fields are amounts in only some objects: ${ambiguous}`);
  return [...amounts].sort();
}

// The document names the result codes in their description.
function resultCodes({ description, enum: codes }) {
  const names = new Map([...description.matchAll(/(\d+) (\w+)/g)].map(([, code, name]) => [Number(code), name]));
  if (codes.some((code) => !names.has(code))) throw new Error("a result code has no name");
  return codes.filter((code) => code !== 0).map((code) => `  ${code}: "${names.get(code)}",\n`);
}

export function generate(document) {
  const { schemas } = document.components;
  const methods = document.methods.filter(({ name }) => name.startsWith("ledger_") && !omittedMethods.includes(name));
  const names = reachable(methods, schemas);
  return [
    "// Code generated from rpc/openrpc.json by `npm run generate`. DO NOT EDIT.\n",
    ...names.map((name) => declaration(name, schemas[name])),
    `export type Methods = {\n${methods.map(methodType).join("")}};\n`,
    `/** @internal */\nexport const resultShapes: Record<keyof Methods, { nullable: boolean; fields: string[] }> = {\n${methods.map((method) => resultShape(method, schemas)).join("")}};\n`,
    `/** @internal */\nexport const resultCodes: Record<number, ErrorData["name"]> = {\n${resultCodes(schemas.ResultCode).join("")}};\n`,
    `/** @internal */\nexport const amountFields = new Set(${JSON.stringify(amountFields(names, schemas))});\n`,
  ].join("\n");
}

if (import.meta.main) writeFileSync(target, generate(JSON.parse(readFileSync(source, "utf8"))));
