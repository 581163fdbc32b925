import assert from "node:assert/strict";
import { test } from "node:test";
import { formatAmount, parseAmount, parseJson } from "@tallystick/client";

test("amounts are parsed and formatted exactly", () => {
  for (const [text, decimals, amount] of [
    ["0.00", 2, 0n],
    ["0.07", 2, 7n],
    ["12.30", 2, 1230n],
    ["5", 0, 5n],
    ["90071992547409.93", 2, 2n ** 53n + 1n],
    ["340282366920938463463.374607431768211455", 18, 2n ** 128n - 1n],
  ]) {
    assert.equal(parseAmount(text, decimals), amount);
    assert.equal(formatAmount(amount, decimals), text);
  }
  assert.equal(parseAmount("12.3", 2), 1230n);
  assert.equal(formatAmount(-7n, 2), "-0.07");
});

test("an ambiguous, inexact or oversized amount is rejected", () => {
  for (const text of [
    "",
    ".5",
    "5.",
    "01",
    "-1",
    "+1",
    " 1",
    "1\n",
    "1,000",
    "1e3",
    "0x10",
    "١",
    "1.234",
    "1.230",
    "9".repeat(37),
    12.34,
    12n,
  ]) {
    assert.throws(() => parseAmount(text, 2), { code: "invalidArgument" }, String(text));
  }
  for (const decimals of [undefined, -1, 1.5, 19]) assert.throws(() => parseAmount("1", decimals), { code: "invalidArgument" });
  assert.throws(() => formatAmount(12.34, 2), { code: "invalidArgument" });
});

test("a position's fields are amounts, and other fields with their names are not", () => {
  const position = parseJson('{"supply":"4","reserve":"3","committed":"2","uncommitted":"1"}');
  assert.deepEqual(position, { supply: 4n, reserve: 3n, committed: 2n, uncommitted: 1n });
  assert.deepEqual(parseJson('{"committed":true,"reserve":"3"}'), { committed: true, reserve: "3" });
});
