// The EIP-712 structs of docs/reference/formats.md. They also define the order of fields in the native encoding.
// A question mark follows each field that a transaction's JSON can omit.
import type { Operations } from "./openrpc.js";

export interface Field {
  name: string;
  type: string;
  optional: boolean;
}

const hold = "address from,address to,address arbiter?,address asset,uint128 amount,uint64 expiry,string reference?";

// In the order of their kind numbers, starting at 1.
const actions = {
  admitMember: "address admin,string name,uint8 roles,bytes32 consensusKey,uint64 power,bytes20[] nodeIds",
  suspendMember: "address member",
  reinstateMember: "address member",
  removeMember: "address member",
  setRoles: "address member,uint8 roles",
  setPower: "address member,uint64 power",
  setParameter: "string name,uint64 value",
  setThreshold: "string action,uint64 numerator,uint64 denominator",
  freezeAccount: "address account,string reference?",
  unfreezeAccount: "address account,string reference?",
  pauseAsset: "address asset",
  resumeAsset: "address asset",
  scheduleUpgrade: "uint64 version,uint64 height,string name",
  cancelUpgrade: "uint64 version",
  resolution: "string text,bytes32 hash",
};

export const actionNames = Object.keys(actions);

export const structName = (name: string) => name.charAt(0).toUpperCase() + name.slice(1);

// In the order of their kind numbers, starting at 1.
const operations: Record<keyof Operations, string> = {
  transfer: "Leg[] legs",
  createAsset: "string symbol,string name,uint8 decimals,uint128 cap,uint32 flags",
  issue: "address asset,address to,uint128 amount,string reference?",
  redeem: "address asset,address from,uint128 amount,string reference?",
  pauseAsset: "address asset",
  resumeAsset: "address asset",
  setKeys: "uint64 threshold,Key[] keys",
  admitAccount: "address account",
  freezeAccount: "address account,string reference?",
  unfreezeAccount: "address account,string reference?",
  closeAccount: "address account",
  retireAsset: "address asset",
  changeIssuer: "address asset,address to",
  setMetadata: "address asset,string uri,bytes32 hash",
  approveHolder: "address asset,address account",
  revokeHolder: "address asset,address account",
  freezeHolder: "address asset,address account,string reference?",
  unfreezeHolder: "address asset,address account,string reference?",
  freezeBalance: "address asset,address account,uint128 amount,string reference?",
  clawback: "address asset,address from,address to,uint128 amount,uint16 reason,string reference?",
  createHold: hold,
  captureHold: "address hold,uint128 amount,string reference?",
  releaseHold: "address hold",
  settle: "Capture[] captures?,Leg[] legs?,Hold[] holds?",
  propose: `${actionNames.map((name) => `${structName(name)}Action[] ${name}?`)},uint8[] order,uint64 votingPeriod,uint64 delay`,
  castVote: "uint64 proposal,uint8 choice",
  withdrawProposal: "uint64 proposal",
  rotateValidatorKey: "bytes32 consensusKey",
  setNodes: "bytes20[] nodeIds",
  grantAllowance:
    "address spender,string purpose,address asset?,uint128 amount,uint64 period?,bool monthly?,bool anyPayee?,address[] payees?,uint64 expiry",
  revokeAllowance: "address spender,string purpose,address asset?",
  revokeAllAllowances: "",
  approve: "address asset,address spender,uint128 amount",
  transferFrom: "Leg[] legs",
  issueFor: "address owner,address asset,address to,uint128 amount,string reference?",
  admitFor: "address owner,address account",
  proposeRecovery: "address member,uint64 threshold,Key[] keys,uint64 votingPeriod,uint64 delay",
  cancelRecovery: "",
  createDeposit: "string symbol,string name,address reserveAsset,address member",
  chooseDeposit: "address asset",
};

export const operationNames = Object.keys(operations);

const header = "address sender,uint64 nonce,uint64 validUntil?,string memo?";

const definitions: Record<string, string> = {
  EIP712Domain: "string name,string version,uint256 chainId,address verifyingContract",
  Leg: "address from,address to,address asset,uint128 amount,string reference?",
  Capture: "address hold,address by,uint128 amount",
  Hold: hold,
  Key: "address address,uint32 weight",
  ...Object.fromEntries(Object.entries(actions).map(([name, fields]) => [`${structName(name)}Action`, fields])),
  ...Object.fromEntries(Object.entries(operations).map(([name, fields]) => [structName(name), `${header},${fields}`])),
};

function parseFields(definition: string): Field[] {
  return [...definition.matchAll(/([\w[\]]+) (\w+)(\?)?/g)].map(([, type = "", name = "", mark]) => ({
    name,
    type,
    optional: !!mark,
  }));
}

const structs = new Map(Object.entries(definitions).map(([name, definition]) => [name, parseFields(definition)]));

/** The names of all structs' fields. */
export const fieldNames = [...new Set([...structs.values()].flat().map(({ name }) => name))];

/** Returns a struct's fields, or undefined if the type is not a struct. */
export const fieldsOf = (type: string) => structs.get(type);

/** Returns the type of an array's items, or undefined if the type is not an array. */
export const itemType = (type: string) => (type.endsWith("[]") ? type.slice(0, -2) : undefined);

/** Lists a struct, followed by the structs that it contains in alphabetical order. No struct is nested more deeply. */
export function withDependencies(struct: string): string[] {
  const types = (fieldsOf(struct) ?? []).map(({ type }) => itemType(type) ?? type);
  return [struct, ...new Set(types.filter(fieldsOf).sort())];
}
