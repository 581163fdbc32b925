import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { generate, source, target } from "../scripts/generate.mjs";

test("the generated types match the OpenRPC document", () => {
  const current = generate(JSON.parse(readFileSync(source, "utf8"))) === readFileSync(target, "utf8");
  assert.ok(current, "src/openrpc.ts is stale: run `npm run generate` in client/typescript");
});
