// The encoding of the events in a transaction's outcome.
import { parseAddress } from "../address.js";
import { fromHex, uintBytes, utf8 } from "../bytes.js";
import type { Rlp } from "../rlp.js";
import { fields, hex, type Json, want, whole } from "./expect.js";

// The event types and their fields, in the order of their numbers.
const events = `
  transfer from to asset amount reference
  issue asset to amount reference
  redeem asset from amount reference
  assetCreated asset symbol name decimals issuer cap flags
  assetPaused asset
  assetResumed asset
  accountCreated account
  accountAdmitted account member
  accountFrozen account member reference
  accountUnfrozen account member reference
  accountClosed account member
  authorityChanged account threshold keys
  assetRetired asset
  issuerChanged asset issuer
  metadataChanged asset uri hash
  holderApproved asset account
  holderRevoked asset account
  holderFrozen asset account reference
  holderUnfrozen asset account reference
  balanceFrozen asset account amount reference
  clawback asset from to amount reason reference
  holdCreated hold from to arbiter asset amount expiry reference
  holdCaptured hold from to asset amount reference
  holdReleased hold from to asset amount cause
  memberAdmitted member name roles key power nodes
  memberSuspended member
  memberReinstated member
  memberRemoved member
  rolesChanged member roles
  powerChanged member power
  validatorKeyChanged member key
  nodesChanged member nodes
  validatorPunished member validator
  proposalCreated proposal member expiry delay actions
  voteCast proposal member choice
  proposalEnded proposal status code failedAction
  parameterChanged name value
  assetPausedByNetwork asset
  assetResumedByNetwork asset
  upgradeScheduled version height name
  upgradeCancelled version
  upgradeApplied version name
  resolution text hash
  proposalPassed proposal effect
  thresholdChanged action numerator denominator
  powerMoved member power
  allowanceGranted owner spender purpose asset amount period monthly payees expiry spent remaining renews
  allowanceUsed owner spender purpose asset amount spent remaining renews
  allowanceEnded owner spender purpose asset cause
  recoveryStarted member threshold keys effect
  recoveryPostponed member effect
  recoveryEnded member cause
  depositCreated asset member reserveAsset
  depositChosen account asset
  paidOut from payee asset amount reference
  holdPaidOut hold from payee asset amount reference
  reservesMoved from to asset amount payer payee
  paidIn payer to asset amount reference hold
  holdCommitted hold from to arbiter asset
`
  .trim()
  .split("\n")
  .map((line) => line.trim().split(" "));
const numbers = new Set(
  "decimals flags threshold roles power expiry reason proposal delay choice code failedAction effect value version height numerator denominator period monthly renews".split(
    " ",
  ),
);
const addresses = new Set("account issuer from to asset member hold arbiter owner spender payer payee reserveAsset".split(" "));
const amounts = new Set("amount cap spent remaining".split(" "));

export function encodeEvent(event: Json): Rlp {
  const type = events.findIndex(([name]) => name === event.type);
  want(type >= 0, `a known event type, not ${event.type}`);
  const names = events[type]?.slice(1) ?? [];
  fields(event, ["type", ...names].join(" "));
  return [uintBytes(type + 1), ...names.map((name) => encodeField(name, event[name]))];
}

function encodeField(name: string, value: Json): Uint8Array {
  if (numbers.has(name)) return uintBytes(whole(value));
  want(typeof value === "string" && value.isWellFormed(), `${name} to be a string`);
  if (name === "hash") return hex(value, 32);
  if (amounts.has(name)) {
    want(/^(0|[1-9]\d{0,38})$/.test(value), `${name} to be an amount in canonical form`);
    return uintBytes(value);
  }
  if (!addresses.has(name)) return utf8(value);
  want(parseAddress(value, name) === value, `${name} to be an address with its checksum`);
  return fromHex(value);
}
