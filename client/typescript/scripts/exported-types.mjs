// Lists the exported types of a built package, as one fact per line. A compatible change only adds lines.
//
//   node exported-types.mjs PACKAGE_DIRECTORY
import { readFileSync } from "node:fs";
import path from "node:path";
import * as ts from "typescript/ast";
import { API, ModuleKind, SymbolFlags } from "typescript/sync";

/** Returns the sorted facts about a package's exports, and about the types that they refer to. */
export function exportedTypes(directory) {
  const { exports } = JSON.parse(readFileSync(path.join(directory, "package.json"), "utf8"));
  const entries = new Map(Object.entries(exports).map(([name, { types }]) => [name, path.resolve(directory, types)]));
  using api = new API();
  const program = api.createProgram([...entries.values()], { module: ModuleKind.NodeNext, noLib: true, types: [] });
  const lister = new Lister(program.getProject().checker);
  for (const [name, file] of entries) lister.module(lister.checker.getSymbolAtLocation(program.getSourceFile(file)), name);
  return [...lister.facts].sort();
}

const text = (node) =>
  node
    .getText()
    .replace(/\/\*\*.*?\*\//gs, "")
    .replace(/\s+/g, " ");
const declarationsOf = (symbol) => symbol.declarations.map((handle) => handle.resolve());
const isGenerated = (node) => node.getSourceFile().fileName.endsWith("/openrpc.d.ts");
const isRequired = (node) => !node.questionToken && !node.postfixToken && !node.dotDotDotToken;
const hasModifier = (node, flag) => ts.getCombinedModifierFlags(node) & flag;
const nameOf = (member) => (member.name ? text(member.name) : ts.SyntaxKind[member.kind]);

// labelOf tells the objects of a union apart, by their discriminant or their first field.
function labelOf({ members }) {
  if (!members?.length) return "";
  const discriminant = members.find(({ type }) => type && ts.isLiteralTypeNode(type));
  return `{${discriminant ? text(discriminant.type) : nameOf(members[0])}}`;
}

// In each method, `at` names the node, and isInput is true if programs supply values of its type.
class Lister {
  facts = new Set();
  #seen = new Set();

  constructor(checker) {
    this.checker = checker;
  }

  module(module, at) {
    for (const exported of this.checker.getExportsOfModule(module)) {
      const symbol = this.#resolve(exported);
      const isValue = symbol.flags & SymbolFlags.Value && !declarationsOf(exported).some(ts.isTypeOnlyExportDeclaration);
      this.facts.add(`${at} exports ${exported.name}`);
      if (isValue) this.facts.add(`${at} exports ${exported.name} as a value`);
      if (symbol.flags & SymbolFlags.Module) this.module(symbol, exported.name);
      else this.#symbol(symbol, false);
    }
  }

  #resolve(symbol) {
    return symbol.flags & SymbolFlags.Alias ? this.checker.getAliasedSymbol(symbol) : symbol;
  }

  #symbol(symbol, isInput) {
    for (const node of declarationsOf(symbol).filter((node) => !ts.isTypeParameterDeclaration(node))) {
      const key = [node.getSourceFile().fileName, node.pos, isInput].join();
      if (this.#seen.has(key)) continue;
      this.#seen.add(key);
      this.#node(node, isGenerated(node) ? `rpc.${symbol.name}` : symbol.name, isInput);
    }
  }

  #node(node, at, isInput) {
    for (const parameter of node.typeParameters ?? []) this.#leaf(parameter, `${at}<>`, isInput);
    if (node.parameters) this.#signature(node, at, isInput);
    else if (node.members && !ts.isMappedTypeNode(node)) this.#object(node, at, isInput);
    else if (ts.isUnionTypeNode(node)) for (const type of node.types) this.#node(type, at + labelOf(type), isInput);
    else if (ts.isIntersectionTypeNode(node)) for (const type of node.types) this.#node(type, `${at}&`, isInput);
    else if (ts.isTupleTypeNode(node)) this.#list(node.elements, at, isInput);
    else if (ts.isArrayTypeNode(node)) this.#node(node.elementType, `${at}[]`, isInput);
    else if (node.typeName?.text === "Array") this.#node(node.typeArguments[0], `${at}[]`, isInput);
    else if (node.type && (!ts.isTypeNode(node) || ts.isParenthesizedTypeNode(node))) this.#node(node.type, at, isInput);
    else this.#leaf(node, at, isInput);
    // A union can gain values, but a program that reads it would not compile if it gained null or undefined.
    if (node.type && !ts.isTypeNode(node) && !isInput && !isGenerated(node) && isRequired(node)) {
      if (!(node.type.types ?? [node.type]).some((type) => /^(null|undefined)$/.test(text(type)))) this.facts.add(`${at} is set`);
    }
  }

  #signature({ parameters, type }, at, isInput) {
    this.#list(parameters, at, !isInput);
    if (type) this.#node(type, `${at}()`, isInput);
  }

  #list(items, at, isInput) {
    this.facts.add(`${at} requires ${items.filter(isRequired).length}`);
    for (const [i, item] of items.entries()) this.#node(item.type ?? item, `${at}(${i})`, isInput);
  }

  #object(node, at, isInput) {
    const members = node.members.filter((m) => !nameOf(m).startsWith("#") && !hasModifier(m, ts.ModifierFlags.Private));
    for (const { types } of node.heritageClauses ?? []) for (const type of types) this.#leaf(type, `${at} extends`, isInput);
    for (const member of members) this.#node(member, `${at}.${nameOf(member)}${isRequired(member) ? "" : "?"}`, isInput);
    // Responses can gain fields, and the Go tests of the OpenRPC document check the required fields of requests.
    if (isInput && !isGenerated(node)) this.facts.add(`${at} requires {${members.filter(isRequired).map(nameOf).sort()}}`);
  }

  #leaf(node, at, isInput) {
    this.facts.add(`${at}: ${text(node)}`);
    const follow = (child) => {
      const name = child.typeName ?? child.exprName ?? child.expression ?? child.qualifier;
      const symbol = name && this.checker.getSymbolAtLocation(name);
      if (symbol) this.#symbol(this.#resolve(symbol), isInput);
      child.forEachChild(follow);
    };
    follow(node);
  }
}

if (import.meta.main) console.log(exportedTypes(process.argv[2]).join("\n"));
