// A node omits a deposit asset's supply and number of holds for a bound API key, because they reveal other customers' payments.
import { TallystickError } from "./errors.js";
import type { Asset, AssetPage } from "./openrpc.js";

/** Makes a result's hidden fields throw when they are read, so that a program cannot mistake one for zero. */
export function guardHiddenSupply(method: string, result: unknown): void {
  if (method === "ledger_getAsset" && result) guard(result as Asset);
  if (method === "ledger_listAssets") (result as AssetPage).items.forEach(guard);
}

function guard(asset: Asset): void {
  if (!asset.partial) return;
  for (const field of ["supply", "holds"]) {
    const get = () => {
      throw new TallystickError("notPermitted", `the API key may not see the ${field} of ${asset.symbol}; check partial first`);
    };
    Object.defineProperty(asset, field, { get });
  }
}
