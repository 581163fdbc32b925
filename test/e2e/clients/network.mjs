// The devnet that this directory's tests share. Importing this module starts it.
import assert from "node:assert/strict";
import { after } from "node:test";
import { startDevnet } from "../devnet.mjs";

const devnet = await startDevnet(Number(process.env.TALLY_E2E_PORT ?? 18545));
after(async () => assert.equal(await devnet.stop(), 0, "Ctrl-C ends the devnet with code 0"));

export const { info } = devnet;
export const node = info.rpc[0];
