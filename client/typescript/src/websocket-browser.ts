/** Opens a WebSocket. Browsers cannot set headers, so the API key goes in the path. */
export function openWebSocket(url: string, apiKey: string | undefined): WebSocket {
  const target = new URL(url.replace(/^http/, "ws"));
  if (apiKey) target.pathname = `${target.pathname.replace(/\/$/, "")}/key/${apiKey}`;
  return new WebSocket(target);
}
