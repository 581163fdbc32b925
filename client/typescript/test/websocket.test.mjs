import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { on, once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { WebSocketServer } from "ws";
import { openWebSocket } from "../dist/websocket-node.js";

async function open(t, server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  const socket = openWebSocket(`http://127.0.0.1:${server.address().port}/`, "secret");
  t.after(() => {
    socket.close();
    server.close().closeAllConnections();
  });
  const [messages, errors] = [[], []];
  socket.onmessage = ({ data }) => messages.push(data);
  socket.onerror = ({ error }) => errors.push(error.message);
  const event = (name) => new Promise((resolve) => Object.assign(socket, { [name]: resolve }));
  return { socket, messages, errors, opened: event("onopen"), closed: event("onclose") };
}

test("it exchanges messages of every length form with ws, joins fragments and answers pings", async (t) => {
  const server = createServer();
  const connected = once(new WebSocketServer({ server }), "connection");
  const { socket, messages, errors, opened, closed } = await open(t, server);
  const [[peer, { headers }]] = await Promise.all([connected, opened]);
  assert.equal(headers.authorization, "Bearer secret");

  const texts = [0, 125, 126, 65_535].map((length) => "x".repeat(length));
  const received = on(peer, "message");
  for (const text of texts) socket.send(text);
  for (const text of texts) assert.equal(String((await received.next()).value[0]), text);

  texts.push("x".repeat(65_536), "é".repeat(1 << 20));
  for (const text of texts) peer.send(text);
  peer.send(Buffer.from("é").subarray(0, 1), { binary: false, fin: false });
  peer.ping("token");
  peer.send(Buffer.from("é").subarray(1), { binary: false });
  assert.equal(String((await once(peer, "pong"))[0]), "token");
  peer.close();
  await closed;
  assert.deepEqual([messages, errors], [[...texts, "é"], []]);
});

test("a refusal, a wrong handshake and invalid frames end the connection with an error", async (t) => {
  const upgrade = (accept) =>
    `HTTP/1.1 101 OK\r\nconnection: upgrade\r\nupgrade: websocket\r\nsec-websocket-accept: ${accept}\r\n\r\n`;
  for (const [head, frames, expected] of [
    [() => "HTTP/1.1 429 No\r\n\r\n", "", /status 429/],
    [() => upgrade("other"), "", /handshake/],
    [upgrade, "817f0000000100000000", /64 MiB/],
    [upgrade, "8180", /masked/],
    [upgrade, "8200", /not text/],
    [upgrade, "8000", /not text/],
    [upgrade, "810541", /closed/],
  ]) {
    const server = createServer().on("upgrade", ({ headers }, peer) => {
      const accept = createHash("sha1").update(`${headers["sec-websocket-key"]}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`);
      peer.on("error", () => {}).resume();
      peer.end(Buffer.concat([Buffer.from(head(accept.digest("base64"))), Buffer.from(frames, "hex")]));
    });
    const { messages, errors, closed } = await open(t, server);
    await closed;
    assert.match(errors[0], expected);
    assert.deepEqual(messages, []);
  }
});

test("under Bun, it uses the runtime's WebSocket, with the API key in a header", (t) => {
  const original = globalThis.WebSocket;
  t.after(() => {
    globalThis.WebSocket = original;
    delete process.versions.bun;
  });
  process.versions.bun = "1.3.0";
  globalThis.WebSocket = Array; // returns its arguments
  const expected = ["wss://node.invalid/", { headers: { authorization: "Bearer secret" } }];
  assert.deepEqual(openWebSocket("https://node.invalid/", "secret"), expected);
});
