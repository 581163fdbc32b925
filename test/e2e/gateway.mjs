// A faulty JSON-RPC gateway in front of a node.
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

export const rpcError = (code, name) => JSON.stringify({ jsonrpc: "2.0", id: 1, error: { code, message: "gateway error", data: { name } } });

export const disconnect = () => Promise.reject(new Error("disconnect"));

// editResult returns a handler that alters the node's result.
export const editResult = (edit) => async (forward) => {
  const reply = JSON.parse(await forward());
  if (reply.result) edit(reply.result);
  return JSON.stringify(reply);
};

// startGateway returns the URL of a gateway that runs until test t ends. handlers maps a method
// to an async function (forward, params) that returns the response body, or throws to drop the
// connection. Other methods are forwarded.
export async function startGateway(t, node, handlers) {
  const headers = { "content-type": "application/json" };
  const server = createServer(async (request, response) => {
    try {
      const body = await text(request);
      const { method, params } = JSON.parse(body);
      const forward = async () => (await fetch(node, { method: "POST", headers, body })).text();
      const reply = await (handlers[method]?.(forward, params) ?? forward());
      response.writeHead(200, headers).end(reply);
    } catch {
      response.destroy();
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}
