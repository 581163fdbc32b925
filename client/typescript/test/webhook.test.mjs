import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { test } from "node:test";
import { verifyWebhook } from "@tallystick/client";

const [secret, seconds] = ["s".repeat(64), 1_800_000_000];
const body = '{"deliveryId":"1.0-2.0","notices":[{"receipt":{"events":[{"amount":"5","reference":"é"}]}}]}';
const signature = `t=${seconds},v1=${createHmac("sha256", secret).update(`${seconds}.${body}`).digest("hex")}`;
const request = { body, signature, secret, now: seconds * 1000 };

test("an authentic delivery is returned, with exact amounts", () => {
  for (const change of [{}, { body: Buffer.from(body) }, { secret: ["old", `${secret}\n`] }, { now: request.now + 300_000 }]) {
    assert.equal(verifyWebhook({ ...request, ...change }).notices[0].receipt.events[0].amount, 5n);
  }
});

test("an altered, replayed or unsigned delivery is rejected", () => {
  for (const change of [
    { body: body.replace('"5"', '"6"') },
    { secret: "another" },
    { signature: undefined },
    { signature: signature.slice(0, -2) },
    { signature: signature.replace(`${seconds}`, `${seconds + 1}`) },
    { now: request.now + 300_001 },
    { now: request.now - 300_001 },
    { now: Number.NaN },
  ]) {
    assert.throws(() => verifyWebhook({ ...request, ...change }), { code: "invalidWebhook" });
  }
});

test("a missing secret and a parsed body are the caller's errors", () => {
  for (const change of [{ secret: "" }, { secret: undefined }, { secret: [] }, { body: JSON.parse(body) }]) {
    assert.throws(() => verifyWebhook({ ...request, ...change }), { code: "invalidArgument" });
  }
});
