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

test("the secret's file is read as the node reads it", () => {
  for (const [file, key] of [
    [`\ufeff ${secret}\u200b \r\n`, secret],
    [`${secret}\n${secret}\n`, `${secret}\n${secret}`],
    [` ${secret}\r\n${secret} \r\n\r\n`, ` ${secret}\r\n${secret} `],
  ]) {
    const sum = createHmac("sha256", key).update(`${seconds}.${body}`).digest("hex");
    assert.ok(verifyWebhook({ ...request, secret: file, signature: `t=${seconds},v1=${sum}` }));
  }
  assert.throws(() => verifyWebhook({ ...request, secret: " \n" }), { code: "invalidArgument" });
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
