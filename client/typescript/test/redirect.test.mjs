import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { stringifyJson } from "@tallystick/client";
import { Socket } from "../dist/subscription.js";
import { Endpoint } from "../dist/transport.js";
import { status } from "./fake-node.mjs";

async function listen(t, handler) {
  const server = createServer(handler);
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

// Starts a node that requires a key, behind a proxy that adds a slash to the path. Returns the URL without the slash.
async function proxied(t, redirect, origin = "") {
  const url = await listen(t, ({ url, method, headers }, response) => {
    if (!url.endsWith("/")) return response.writeHead(redirect, { location: `${origin}${url}/` }).end();
    if (method === "GET") return response.end("This is a node.");
    if (headers.authorization) return response.end(stringifyJson({ result: status }));
    response.writeHead(401).end(stringifyJson({ error: { code: -32000, message: "no key", data: { name: "keyMissing" } } }));
  });
  return `${url}/sesame`;
}

const ask = (url, apiKey) => new Endpoint(url, apiKey).call("ledger_status", []).catch((error) => error);

for (const redirect of [301, 302, 303]) {
  test(`an error names a redirect with status ${redirect}, without the URL's token`, async (t) => {
    const { code, message } = await ask(await proxied(t, redirect), "key");
    assert.equal(code, "answer");
    assert.match(message, /redirected the request to http:\S+ \(the same path, ending in a slash\)/);
    assert.doesNotMatch(message, /sesame/);
  });
}

test("a redirect that repeats the request is followed", async (t) => {
  const url = await proxied(t, 308);
  assert.equal((await ask(url, "key")).height, status.height);
  assert.equal((await ask(url)).message, "no key");
});

test("an error names a redirect that has lost the API key", async (t) => {
  const { origin } = new URL(await proxied(t, 308));
  const { code, message } = await ask(await proxied(t, 308, origin), "key");
  assert.equal(code, "keyMissing");
  assert.ok(message.includes(`redirected the request to ${origin}/…`), message);
});

test("an error names a redirected WebSocket", async (t) => {
  const socket = new Socket(new Endpoint(await proxied(t, 308)));
  await assert.rejects(socket.call("ledger_status", []), /redirected with HTTP status 308/);
});
