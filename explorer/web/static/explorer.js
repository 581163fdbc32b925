// Progressive enhancements: relative times, copy buttons, theme switching without a reload, and
// live updates. The pages also work without this script.
"use strict";

// ROOT is the path under which the explorer is published, such as "/ledger" or "".
const ROOT = document.body.dataset.root;
// USER is the name of the signed-in key, if the explorer requires keys. CUSTOMER is true if it is bound to accounts.
const USER = document.body.dataset.user, CUSTOMER = "customer" in document.body.dataset;

// WARNED is true if the server put a warning about its index on the page.
const WARNED = Boolean(document.querySelector(".banner"));

const UNITS = [[86400, "day"], [3600, "hour"], [60, "minute"], [1, "second"]];
const local = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "long" });
const short = new Intl.DateTimeFormat(undefined, { month: "short", day: "numeric", hour: "2-digit", minute: "2-digit", timeZone: "UTC", timeZoneName: "short" });
const relative = new Intl.RelativeTimeFormat(undefined, { numeric: "always", style: "short" });
const whole = new Intl.NumberFormat("en");

const utc = (date) => date.toISOString().replace("T", " ").replace(/\.\d+Z$/, " UTC");

// Times are shown in UTC, like the date filters. The tooltip adds the user's local time.
const tooltip = (date) => `${utc(date)}, local time ${local.format(date)}`;

// age returns a relative time, or the absolute time if it is more than a day ago.
function age(date) {
  const seconds = Math.max(0, Math.round((Date.now() - date) / 1000));
  if (seconds >= 86400) return utc(date);
  const [size, unit] = UNITS.find(([size]) => seconds >= size) ?? UNITS.at(-1);
  return relative.format(-Math.floor(seconds / size), unit);
}

function times() {
  for (const time of document.querySelectorAll("time[datetime]")) {
    const date = new Date(time.dateTime);
    if (Number.isNaN(date.getTime())) continue;
    time.title = tooltip(date);
    if (time.classList.contains("age")) time.textContent = age(date);
  }
  for (const place of document.querySelectorAll("[data-unix]")) {
    const date = new Date(Number(place.dataset.unix) * 1000);
    if (Number.isNaN(date.getTime())) continue;
    place.title = tooltip(date);
    if (place.tagName !== "TIME") place.textContent = short.format(date);
  }
}

function ages() {
  for (const time of document.querySelectorAll("time.age[datetime]")) {
    const text = age(new Date(time.dateTime));
    if (time.textContent !== text) time.textContent = text;
  }
}

// addCopyButtons adds a copy button to every shortened hash and address. The buttons are not in the
// HTML, because they need this script. In running text, a button takes no space and appears on
// hover or focus.
function addCopyButtons(root) {
  if (!navigator.clipboard) return;
  for (const hash of root.querySelectorAll(".hash[title]")) addCopy(hash);
}

function addCopy(hash) {
  const place = hash.closest("a") ?? hash;
  if (place.nextElementSibling?.classList.contains("copy")) return;
  const button = document.getElementById("copybutton").content.firstElementChild.cloneNode(true);
  button.classList.toggle("within", Boolean(place.closest(`.flow, .sentences, .lead, .infull .kicker, [data-label="Description"]`)));
  button.dataset.copy = hash.title;
  button.querySelector(".unseen").textContent = `Copy ${(hash.querySelector(".short") ?? hash).textContent}`;
  place.after(button);
}

function copying() {
  if (!navigator.clipboard) return;
  for (const button of document.querySelectorAll("button.copy")) button.hidden = false;
  addCopyButtons(document);
  document.addEventListener("click", async (event) => {
    const button = event.target.closest("button.copy");
    if (!button) return;
    try {
      await navigator.clipboard.writeText(button.dataset.copy);
    } catch {
      return announce("Copy failed");
    }
    const mark = button.querySelector("use");
    mark.setAttribute("href", "#doneicon");
    button.classList.add("done");
    announce("Copied");
    setTimeout(() => {
      mark.setAttribute("href", "#copyicon");
      button.classList.remove("done");
    }, 1500);
  });
}

const announce = (text) => (document.getElementById("spoken").textContent = text);

function themes() {
  const form = document.querySelector("form.theme");
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    const theme = event.submitter.value;
    document.documentElement.dataset.theme = theme;
    document.cookie = `theme=${theme}; path=${ROOT || "/"}; max-age=31536000; samesite=lax`;
    form.querySelector(theme === "dark" ? ".to-light" : ".to-dark").focus();
  });
}

// request fetches a path in the background. If the session has ended, it reloads the page, which then shows the
// sign-in form.
async function request(path, timeout = 60_000) {
  const response = await fetch(ROOT + path, { signal: AbortSignal.timeout(timeout) });
  if (response.status === 401 && USER) location.reload();
  return response;
}

// failing has the kinds of request whose last attempt failed.
const failing = new Set();
// currentAt is the last time at which the page was known to be current. It does not advance while an update is due.
let currentAt = new Date(), updateDue = false;

// recordContact records the result of a request, and shows the out-of-date notice while any kind of request fails.
function recordContact(kind, ok) {
  if (ok) failing.delete(kind);
  else failing.add(kind);
  const place = document.getElementById("stale");
  if (!failing.size) {
    if (!updateDue) currentAt = new Date();
    place.replaceChildren();
  } else if (!place.hasChildNodes()) {
    const notice = document.getElementById("stalenotice").content.cloneNode(true);
    Object.assign(notice.querySelector("time"), { dateTime: currentAt.toISOString(), textContent: utc(currentAt), title: tooltip(currentAt) });
    place.append(notice);
  }
}

// The status is checked every STATUS_MS, because a connection can break silently, and every RETRY_MS during a failure.
const STATUS_MS = 15_000, RETRY_MS = 3000;
let statusDue = Date.now() + STATUS_MS;

// checkStatusIn makes the next check of the status happen within a number of milliseconds.
const checkStatusIn = (delay) => (statusDue = Math.min(statusDue, Date.now() + delay));

// lostHeight is the page's height at the previous check of the status, if the status was below it, and otherwise 0.
let lostHeight = 0;
// reloadMayHelp is false on a reloaded page until the status has reached its height, so that reloads cannot loop.
let reloadMayHelp = performance.getEntriesByType("navigation")[0]?.type !== "reload";

// restarted reports whether the indexed height has stayed below the page's for two checks. That happens if the network
// starts again from the same genesis.
function restarted(indexed, shown) {
  if (indexed < lostHeight) return reloadMayHelp;
  lostHeight = indexed < shown ? shown : 0;
  if (lostHeight) checkStatusIn(RETRY_MS);
  else reloadMayHelp = true;
  return false;
}

// watchStatus runs on every page that updates itself. It reloads the page if the network was replaced, or if the
// page's warning banners no longer match the index status. Otherwise it passes the indexed height to onHeight.
async function watchStatus(onHeight = () => {}) {
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, 250));
    if (document.hidden || Date.now() < statusDue) continue;
    statusDue = Date.now() + STATUS_MS;
    const shown = Number(document.body.dataset.height);
    const status = await request("/api/v1/status", STATUS_MS).then((response) => response.ok && response.json()).catch(() => null);
    recordContact("status", Boolean(status));
    if (!status) {
      checkStatusIn(RETRY_MS);
      continue;
    }
    const replaced = `${status.chainId} ${status.genesisTime}` !== document.body.dataset.genesis;
    const wrong = status.behind || status.differences > 0 || Boolean(status.error);
    if (replaced || restarted(status.height, shown) || wrong !== WARNED) location.reload();
    onHeight(status.height);
  }
}

// follow calls onBlock with the height and event of each new block, and onConnection when the stream opens or
// breaks. Browsers reconnect and resume automatically, but give up if the server is down or the response is
// not a stream. In that case, follow opens a new stream from the newest block.
// `filter` is appended to the stream's query string.
// A hidden tab has no stream, because over HTTP/1.1 six streams would use all of the browser's connections.
function follow(onBlock, onConnection = () => {}, filter = "") {
  let source, newest = 0;
  const connect = () => {
    source?.close();
    if (document.hidden) return;
    newest = Math.max(newest, Number(document.body.dataset.height));
    source = new EventSource(`${ROOT}/api/v1/events?after=${newest}${filter}`);
    source.addEventListener("open", () => onConnection(true));
    source.addEventListener("block", (event) => onBlock((newest = Math.max(newest, Number(event.lastEventId))), event));
    source.addEventListener("status", () => checkStatusIn(RETRY_MS)); // the delay ignores brief changes
    source.addEventListener("error", () => {
      onConnection(false);
      checkStatusIn(0);
      if (source.readyState === EventSource.CLOSED) setTimeout(connect, RETRY_MS);
    });
  };
  connect();
  addEventListener("pagehide", () => source?.close());
  addEventListener("pageshow", (event) => event.persisted && location.reload());
  document.addEventListener("visibilitychange", connect);
}

// offerNewer shows a link above a list when new blocks arrive. The list itself does not change.
function offerNewer(notice) {
  let added = 0;
  const offer = (height) => {
    added = Math.max(added, height - Number(document.body.dataset.height));
    notice.hidden = added === 0;
    notice.firstElementChild.textContent = `Show ${whole.format(added)} new ${added === 1 ? "block" : "blocks"}`;
  };
  follow(offer);
  watchStatus(offer);
}

// inUse reports whether the user is pointing at a row, or has the focus or a selection in a part that would change.
function inUse() {
  const selection = getSelection();
  return (
    Boolean(matchMedia("(hover: hover)").matches && document.querySelector("[data-refresh] tbody:hover")) ||
    Boolean(document.querySelector("[data-refresh] :focus-visible")) ||
    (!selection.isCollapsed && document.querySelector("main").contains(selection.anchorNode))
  );
}

// replaceParts replaces every data-refresh element with its counterpart in a newer copy of the page.
function replaceParts(page) {
  const [parts, newer] = [document, page].map((root) => root.querySelectorAll("[data-refresh]"));
  if (parts.length !== newer.length) return location.reload(); // after an upgrade, or once a missing account exists
  const key = (row) => [...row.querySelectorAll("a")].map((link) => link.getAttribute("href")).join();
  const rows = (root) => [...root.querySelectorAll("[id][data-refresh] tbody tr")];
  const known = new Set(rows(document).map(key));
  for (const row of rows(page)) row.classList.toggle("new", !known.has(key(row)));
  parts.forEach((part, i) => part.replaceWith(newer[i]));
  document.body.dataset.height = page.body.dataset.height;
  times();
  addCopyButtons(document);
}

// A live page is fetched at most every REFRESH_MS, and at least every IDLE_REFRESH_MS so that it reports a
// halt. It also waits BACKOFF times as long as the last response took, which relieves a busy server.
const REFRESH_MS = 2000, IDLE_REFRESH_MS = 15_000, BACKOFF = 20;

// keepCurrent updates the home page or an account's page. It takes every figure from one rendering by the server,
// instead of adding new blocks to the old figures, so that all figures reflect the same block.
function keepCurrent(bar) {
  const status = document.getElementById("livestatus"), account = bar.dataset.account;
  const shared = !CUSTOMER && !account; // the staff's home page, which changes with every block
  let newest = 0, connected = true, paused = false, due = 0, fetched = Date.now(), spoken = Date.now();
  // Notifications are not replayed: after a gap, the first one reports a change, and the page is fetched again.
  const filter = shared ? "" : `&notify=true${account ? `&account=${account}` : ""}`;
  const concernsPage = (event) => shared || JSON.parse(event.data).changed;
  follow((height, event) => concernsPage(event) && (newest = height), (open) => {
    connected = open;
    bar.hidden &&= !open;
  }, filter);
  watchStatus();
  const refresh = async () => {
    fetched = Date.now();
    const response = await request(account ? `/accounts/${account}/overview` : `/overview${CUSTOMER ? location.search : ""}`);
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    const usable = response.ok || "live" in page.body.dataset; // a missing account has a live 404 page
    if (usable && page.body.dataset.genesis !== document.body.dataset.genesis) return location.reload();
    // Another user may have signed in from another tab. The staff's shared rendering names no user.
    if (usable && page.body.dataset.user !== (shared ? undefined : USER)) return location.reload();
    // The server shares its rendering between browsers, so the copy can be older than this page.
    const current = Number(page.body.dataset.height) >= Number(document.body.dataset.height);
    recordContact("page", usable);
    if (!usable || !current || paused || inUse()) return;
    replaceParts(page);
    currentAt = new Date(fetched);
    if (account && !document.querySelector("tr.new")) return;
    if (Date.now() - spoken > 10_000) { // more frequent announcements would drown out a screen reader
      spoken = Date.now();
      announce(shared ? `Updated to block ${page.body.dataset.height}` : "Updated");
    }
  };
  setInterval(async () => {
    const height = Number(document.body.dataset.height), held = paused || inUse();
    updateDue = newest > height;
    const live = WARNED ? "Connected" : shared ? `Live, block ${whole.format(height)}` : "Live";
    const text = held ? "Paused" : connected && !failing.size ? live : "Reconnecting…";
    if (status.textContent !== text) status.textContent = text;
    bar.classList.toggle("paused", held || !connected || WARNED);
    if (held || document.hidden || Date.now() < due) return;
    if (newest <= height && Date.now() - fetched < (failing.has("page") ? RETRY_MS : IDLE_REFRESH_MS)) return;
    due = Infinity;
    await refresh().catch(() => recordContact("page", false)); // the next refresh tries again
    due = Date.now() + Math.min(IDLE_REFRESH_MS, Math.max(REFRESH_MS, BACKOFF * (Date.now() - fetched)));
  }, 250);
  document.getElementById("pause").addEventListener("click", (event) => {
    paused = !paused;
    event.currentTarget.textContent = paused ? "Resume" : "Pause";
    event.currentTarget.setAttribute("aria-pressed", String(paused));
  });
}

// awaitTransaction reloads the page of a transaction that is not indexed, when its status changes. It polls, because
// no event announces that a transaction has entered or left the mempool.
function awaitTransaction({ hash, status }) {
  const read = async () => {
    const response = await request(`/api/v1/transactions/${hash}/status?fields=status`);
    const body = await response.json(); // a proxy's own 502 is not JSON
    return response.ok ? body.status : body.status === 502 ? "unavailable" : null;
  };
  const poll = async (delay) => {
    if (document.hidden) return document.addEventListener("visibilitychange", () => poll(REFRESH_MS), { once: true });
    const latest = await read().catch(() => null);
    if (latest && latest !== status) return location.reload();
    recordContact("page", Boolean(latest));
    setTimeout(poll, delay, Math.min(IDLE_REFRESH_MS, delay * 1.2));
  };
  document.getElementById("watching").textContent = "This page updates automatically.";
  watchStatus();
  setTimeout(poll, REFRESH_MS / 2, REFRESH_MS);
}

function live() {
  const awaited = document.getElementById("awaited");
  if (awaited) return awaitTransaction(awaited.dataset);
  if (!("live" in document.body.dataset) || !window.EventSource) return;
  const bar = document.querySelector(".livebar"), notice = document.getElementById("newer");
  if (bar) keepCurrent(bar);
  else if (notice) offerNewer(notice);
}

times();
setInterval(ages, 1000);
copying();
themes();
live();
// The Back button must not restore a page from memory after its user has signed out.
if (USER) addEventListener("pageshow", (event) => event.persisted && location.reload());
// On a phone the navigation scrolls sideways, so the current entry may be out of sight.
const current = document.querySelector(".top nav [aria-current]");
current?.closest("ul").scrollTo(current.getBoundingClientRect().left - innerWidth / 2, 0);
